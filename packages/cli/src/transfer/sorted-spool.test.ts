import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { comparePaths } from './subtree-entry.ts';
import { Spool } from './sorted-spool.ts';

const path = fc.array(fc.constantFrom('/a', '/a-b', '/a b', '/é'), { maxLength: 3 }).map((names) => names.join(''));

test('a znode sorts directly before its descendants', () => {
  expect(['/a-b', '/a/b', '/a', '', '/a b/c'].sort(comparePaths)).toEqual(['', '/a', '/a/b', '/a b/c', '/a-b']);
});

test('a spool sorts stably whatever the size of its buffer, and can be read twice', { tags: 'slow' }, async () => {
  const items = fc.array(fc.record({ path, data: fc.option(fc.uint8Array()) }), { maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(items, fc.integer({ min: 1, max: 5_000 }), (list, bufferBytes) => {
      using spool = new Spool<(typeof list)[number]>(bufferBytes);
      for (const item of list) spool.add(item);
      const sorted = [...list].sort((a, b) => comparePaths(a.path, b.path));
      expect([[...spool], [...spool]]).toEqual([sorted, sorted]);
    }),
  );
});

test('a temporary directory that cannot be written is named', () => {
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, '/no/such/directory');
  using spool = new Spool(1);
  expect(() => spool.add({ path: '' })).toThrow('cannot write a temporary file in /no/such/directory');
});
