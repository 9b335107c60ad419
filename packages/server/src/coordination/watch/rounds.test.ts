// Tests what watches receive if the hub delivers several writes together, or one over many turns.
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { decodeBatch, RecordingSink, TestTree, turns } from '../../testing/test-tree.ts';
import { TYPE_BITS } from './watch-spec.ts';

function watch(tree: TestTree, path: string, more: Parameters<TestTree['watch']>[3] = {}, sink = new RecordingSink()) {
  const watcher = tree.watch(sink, 'subtree', path, more);
  onTestFinished(() => tree.hub.remove(watcher));
  return sink;
}

describe('of several writes that are delivered together', () => {
  it('all watches of a client get theirs, although the first fills its buffer', () => {
    const tree = new TestTree();
    const sink = watch(tree, '/a');
    watch(tree, '/b', { id: 2 }, sink);
    sink.room = 1;
    for (const path of ['/a', '/b', '/a/1']) tree.create(path);
    tree.hub.pump();
    expect(sink.log.toSorted()).toEqual(['1 created /a', '2 created /b', '3 created /a/1']);
  });

  it('a watch gets only its types of change, and only those after its start', async () => {
    const tree = new TestTree();
    const sinks = [{ types: TYPE_BITS.set }, { types: TYPE_BITS.deleted }, { from: { epoch: 1, counter: 1 } }].map(
      (more) => watch(tree, '/a', more),
    );
    await turns();
    tree.create('/a');
    tree.set('/a', '1');
    tree.hub.pump();
    await turns();
    expect(sinks.map(({ log }) => log)).toEqual([['2 set /a'], [], ['2 set /a']]);
  });
});

it('events count with their size, and are not kept once they are delivered', async () => {
  const tree = new TestTree();
  const events = vi.spyOn(watch(tree, '/a', { withData: true }), 'events');
  const from = tree.zxid;
  for (const path of ['/a', '/a/b']) {
    tree.create(path, 'x'.repeat(1_000));
    tree.hub.pump();
  }
  const [first, second] = events.mock.calls.map(([, run]) => run);
  expect(first!.bytes).toBeGreaterThan(1_000);
  expect(second!.round).not.toBe(first!.round);
  const resumed = [];
  for (let count = 0; count < 2; count++) {
    const { batches } = watch(tree, '/a', { from });
    await turns();
    resumed.push(batches[0]);
  }
  expect(resumed[1]).toEqual(resumed[0]);
  expect(resumed[1]).not.toBe(resumed[0]);
});

describe.each(['live', 'resumed'])('a %s watch whose batch does not fit in a message', (kind) => {
  it('holds back the replies of its client, and gets no event ahead of its snapshot', async () => {
    const tree = new TestTree();
    tree.create('/a');
    const sink = Object.assign(new RecordingSink(), { batchBytesMax: 100 });
    const fellBehind = vi.spyOn(sink, 'fellBehind').mockImplementation(() => {
      sink.writable = false;
    });
    const open = () => watch(tree, '/a', { from: { epoch: 1, counter: 1 }, withData: true }, sink);
    if (kind === 'live') open();
    tree.set('/a', 'x'.repeat(200));
    if (kind === 'resumed') open();
    tree.hub.pump();
    await turns();
    expect(fellBehind).toHaveBeenCalled();
    sink.writable = true;
    tree.set('/a', 'y');
    tree.hub.pump();
    expect(sink.log).toEqual([]);
  });
});

describe('with a watch that resumes across a write of many changes', () => {
  const CHANGES = 600;

  function resume() {
    const tree = new TestTree({ changesMax: CHANGES + 10 }, { roundBytes: 1 });
    for (let i = 0; i < CHANGES; i += 1) tree.create(i === 0 ? '/a' : `/a/${i}`);
    const from = tree.zxid;
    tree.apply({ kind: 'deleteRecursive', path: '/a', expectedVersion: -1 });
    // Each look at the clock uses up a time slice.
    let nowMs = performance.now();
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 30));
    onTestFinished(() => clock.mockRestore());
    return { tree, sink: watch(tree, '/a', { from }) };
  }

  it('it gets that write and the next once, each with its zxid', async () => {
    const { tree, sink } = resume();
    tree.create('/a');
    await turns(50);
    const batches = sink.batches.map((batch) => decodeBatch(batch));
    expect(batches.map(({ zxid, events }) => [Number(BigInt.asUintN(32, zxid)), events.length])).toEqual([
      [CHANGES + 1, CHANGES],
      [CHANGES + 2, 1],
    ]);
  });

  it.each([1, 2, 4])(
    'another that falls behind gets each event once, if that write is evicted in turn %i',
    async (count) => {
      const { tree } = resume();
      await turns(count);
      const sink = new RecordingSink();
      const watcher = tree.watch(sink, 'subtree', '/b');
      onTestFinished(() => tree.hub.remove(watcher));
      const paths = Array.from({ length: 20 }, (_, i) => (i === 0 ? '/b' : `/b/${i}`));
      sink.room = paths.length - 1;
      for (const path of paths) {
        tree.create(path);
        tree.hub.pump();
      }
      await turns();
      Object.assign(sink, { writable: true, room: Infinity });
      tree.hub.onWritable(watcher);
      await turns(50);
      expect(sink.log).toEqual(paths.map((path, i) => `${CHANGES + 2 + i} created ${path}`));
    },
  );
});
