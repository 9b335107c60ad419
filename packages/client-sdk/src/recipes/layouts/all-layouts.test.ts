import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { LAYOUTS } from './all-layouts.ts';

test('every recipe has a layout, without which `zkl undo` would take its znodes back in time', () => {
  const recipes = readdirSync(new URL('..', import.meta.url)).flatMap((file) => /^([^.]+)\.ts$/.exec(file)?.[1] ?? []);
  expect(Object.keys(LAYOUTS).sort()).toEqual([...recipes, 'redlock'].sort());
});
