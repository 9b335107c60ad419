import { expect, test } from 'vitest';
import { Feeder } from '../testing/blocks.js';
import { create, removeAll } from '../testing/words.js';

test('a scan finds each znode with attributes once, in steps, even if its cursor is deleted', () => {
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
