import { expect, it } from 'vitest';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';

it('a rollback restores a name and a value whose memory the transaction has reused', () => {
  const feeder = new Feeder();
  // The value does not fit beside the root, so deleting it empties a slab.
  feeder.create('/a', 'a'.repeat(20_000));
  feeder.transact({
    then: [
      { kind: 'delete', path: '/a', expectedVersion: -1 },
      { kind: 'create', path: '/b', data: bytesOf('b'), mode: 'persistent' },
      { kind: 'get', path: '/missing' },
    ],
  });
  const node = feeder.machine.get('/a');
  expect(node.kind !== 'error' && node.data?.slice(0, 4)).toEqual(bytesOf('aaaa'));
});
