import { expect, onTestFinished, test, vi } from 'vitest';
import { ColumnStore } from '../store/column-store.ts';
import { Feeder } from '../testing/block-feeder.ts';
import { create, removeAll } from '../testing/shorthands.ts';

test('scanAttributes finds each znode with attributes once, in steps, even if its cursor is deleted', () => {
  const feeder = new Feeder();
  const expected = ['/app'];
  feeder.make('/app', 'container');
  feeder.make('/app-other', 'container');
  for (const parent of ['/app/a', '/app/b', '/app/c']) {
    const paths = Array.from({ length: 5_000 }, (_, index) => `${parent}/${String(index).padStart(4, '0')}`);
    feeder.applyAll([parent, ...paths].map((path) => ({ command: create(path) })));
    feeder.make(`${parent}/0007/lease`, 'ttl');
    feeder.make(`${parent}/z`, 'container');
    expected.push(`${parent}/0007/lease`, `${parent}/z`);
  }
  const { machine } = feeder;
  const first = machine.scanAttributes('/app', undefined);
  expect(first.next).toMatch(/^\/app\/b\/\d+$/);
  expect(first.found[1]).toMatchObject({ container: false, ttlMs: 1_000, hasAcl: false, hasQuota: false });
  const second = machine.scanAttributes('/app', first.next);
  expect([...first.found, ...second.found].map(({ path }) => path)).toEqual(expected);
  expect(second.next).toBeUndefined();

  feeder.apply(removeAll('/app/b'));
  expect(machine.scanAttributes('/', first.next).found.map(({ path }) => path)).toEqual([
    ...expected.slice(-2),
    '/app-other',
  ]);
  expect(machine.scanAttributes('/missing', undefined)).toEqual({ found: [], next: undefined });
});

test('scanAttributes continues from a deep cursor with one lookup for each path component', () => {
  const feeder = new Feeder();
  const paths = Array.from({ length: 50 }, (_, index) => '/a'.repeat(index + 1));
  feeder.applyAll(paths.map((path) => ({ command: create(path) })));
  const expected = [`${paths.at(-1)}/below`, '/a/a/a/later', '/a/a/later'];
  for (const path of [...expected, '/a/a/0-earlier', '/a/outside']) feeder.make(path, 'container');
  const lookup = vi.spyOn(ColumnStore.prototype, 'child');
  onTestFinished(() => lookup.mockRestore());
  expect(feeder.machine.scanAttributes('/a/a', paths.at(-1)).found.map(({ path }) => path)).toEqual(expected);
  expect(lookup).toHaveBeenCalledTimes(paths.length);
});
