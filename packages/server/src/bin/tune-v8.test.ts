import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { flagsFor } from './tune-v8.js';

it('gives V8 only flags that it knows', () => {
  const flags = Object.keys(flagsFor(process.versions.v8));
  expect(flags.length).toBeGreaterThan(1);
  const known = execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8', maxBuffer: 16 * 1024 * 1024 });
  for (const flag of flags) expect(known).toMatch(new RegExp(`^ *${flag} `, 'm'));
});

it('leaves a version alone that it does not know', () => {
  expect(flagsFor('99.1.2')).toEqual({});
});
