import { expect, it } from 'vitest';
import { until } from '../../testing/peer-cluster.ts';
import { RecordingSink, TestTree } from '../../testing/test-tree.ts';

it('resets a watch from a zxid that the log has skipped, or skips later', async () => {
  const tree = new TestTree();
  const [waiting, late, intact] = [new RecordingSink(), new RecordingSink(), new RecordingSink()];
  const watch = (sink: RecordingSink, counter: number) =>
    tree.watch(sink, 'node', '/a', { from: { epoch: 1, counter } });
  tree.create('/a');
  const watchers = [watch(waiting, 5)];
  tree.nextEpoch();
  tree.set('/a', 'x');
  tree.hub.pump();
  watchers.push(watch(late, 2), watch(intact, 1));
  await until(() => [waiting, late, intact].every(({ log }) => log.length > 0));
  for (const watcher of watchers) tree.hub.remove(watcher);
  expect([waiting.log, late.log]).toEqual([['reset historyGone 1: /a'], ['reset historyGone 1: /a']]);
  expect(intact.log).toEqual(['1 set /a']);
});

it('fails a watch that is catching up when its zxid turns out to be lost', () => {
  const tree = new TestTree();
  const sink = new RecordingSink();
  tree.create('/a');
  const watcher = tree.watch(sink, 'node', '/a', { from: { epoch: 1, counter: 5 } });
  watcher.state = 'behind';
  tree.nextEpoch();
  tree.set('/a', 'x');
  expect([sink.log, watcher.state]).toEqual([['failed NOT_SYNCED'], 'ended']);
});

it.each([
  ['resets a watch from beyond the last write', 5, undefined, ['reset historyGone 2: /a']],
  ['keeps a watch whose zxid this server had yet to apply', 2, undefined, []],
  ['fails a watch whose zxid cannot be checked', 5, 'noLeader', ['failed NOT_SYNCED']],
])('%s', async (_, counter, refusal, log) => {
  const [tree, sink] = [new TestTree(), new RecordingSink()];
  tree.create('/a');
  const watcher = tree.watch(sink, 'node', '/a', { from: { epoch: 1, counter } });
  await until(() => tree.readBarriers.length > 0);
  tree.set('/a', 'x');
  tree.readBarriers[0]!(refusal);
  await until(() => watcher.state === 'synced' || watcher.state === 'ended');
  tree.hub.remove(watcher);
  expect(sink.log).toEqual(log);
});
