import { expect, it, vi } from 'vitest';
import { RecordingSink, TestTree } from '../../testing/test-tree.ts';
import { ChangeDispatcher } from './change-dispatcher.ts';
import { DeliveryQueue } from './delivery-queue.ts';

it('leaves a full watch at the start of a zxid, although a scan has skipped the changes around it', () => {
  const tree = new TestTree();
  const sink = Object.assign(new RecordingSink(), { room: 1 });
  const watcher = tree.watch(sink, 'subtree', '/a');
  tree.hub.remove(watcher);
  const events = { onEncoded: vi.fn(), onDelivered: vi.fn(), onFull: vi.fn(), onOversized: vi.fn() };
  const dispatcher = new ChangeDispatcher(tree.history, new DeliveryQueue({ roundBytes: 1 }), events);
  dispatcher.index.add(watcher);
  const start = tree.history.end;
  for (const paths of ['/a /b', '/c /a/1']) {
    const then = paths.split(' ').map((path) => ({ kind: 'create', path, data: null, mode: 'persistent' }) as const);
    tree.apply({ kind: 'transaction', compares: [], then, else: [] });
  }
  dispatcher.dispatchTo(tree.history.end, Infinity, (from) => (from === start ? start : start + 3));
  expect(sink.log).toEqual(['1 created /a']);
  // Watches that catch up with it stop there, and would receive a zxid as two batches.
  expect(events.onFull.mock.calls).toEqual([[watcher, start + 2]]);
});
