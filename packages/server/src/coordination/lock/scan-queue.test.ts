import { encodeCommand, finishRead } from '@zkl/state-machine';
import { expect, test } from 'vitest';
import { TestTree } from '../../testing/test-tree.js';
import { scanQueue } from './scan-queue.js';

/** A lock whose other children fill more than a page, between the prefixes `a-` and `lock-`. */
function setUp() {
  const tree = new TestTree();
  const session = tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) })[0]!.zxid;
  tree.create('/l');
  for (let n = 0; n < 300; n++) tree.create(`/l/b${n}`);
  const join = (prefix: string) =>
    tree.applyBytes(
      1_000,
      encodeCommand({ kind: 'create', path: `/l/${prefix}`, data: null, mode: 'ephemeralSequential' }, { session }),
    );
  const scan = (prefix: string) => scanQueue(tree.state, '/l', ({ path }) => path.startsWith(`/l/${prefix}`));
  return { tree, join, scan };
}

test('an entry that is created between two pages is not taken for the first', () => {
  const { join, scan } = setUp();
  const steps = scan('lock-');
  expect(steps.next().done).toBe(false);
  join('a-');
  join('lock-');
  expect(finishRead(steps)).toEqual({ nextNumber: 300 });
  expect(finishRead(scan('lock-'))).toMatchObject({ own: { number: 301 }, holder: { number: 300 } });
});

test('an own entry that is deleted between two pages is not reported', () => {
  const { tree, join, scan } = setUp();
  join('a-');
  const steps = scan('a-');
  steps.next();
  tree.delete('/l/a-0000000300');
  expect(finishRead(steps).own).toBeUndefined();
});
