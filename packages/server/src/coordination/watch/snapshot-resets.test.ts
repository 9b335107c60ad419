// Tests resets on a clock that advances with each reading, so that every step takes a time slice.
import type { WatchScope } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RecordingSink, TestTree, turns } from '../../testing/test-tree.ts';
import type {} from './watch-spec.ts';

let tree: TestTree;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 2));
});
afterEach(() => {
  const { hub } = tree;
  hub.failAll('SHUTTING_DOWN');
  vi.restoreAllMocks();
  vi.useRealTimers();
  expect([hub.size, hub.behind, hub.snapshotBytes]).toEqual([0, 0, 0]);
});

function plant(limits: ConstructorParameters<typeof TestTree>[1] = {}, changesMax = 4): void {
  tree = new TestTree({ changesMax, bytesMax: 65_536 }, limits);
  for (const path of ['/a', '/a/b', '/a/b/c', '/z']) tree.create(path, 'v');
}

function open(path: string, scope: WatchScope = 'subtree', more: Parameters<TestTree['watch']>[3] = {}) {
  const sink = new RecordingSink();
  const watcher = tree.watch(sink, scope, path, { withSnapshot: true, ...more });
  const resume = (): Promise<void> => {
    [sink.room, sink.writable] = [Infinity, true];
    tree.hub.onWritable(watcher);
    return turns();
  };
  return { sink, log: sink.log, watcher, resume };
}

function flood(changes = 5): void {
  for (let n = 0; n < changes; n++) tree.set('/z', 'new');
}

it('gives each scope its own znodes, and data only on request', async () => {
  plant();
  const watches = [open('/a', 'node'), open('/a', 'node', { withData: true }), open('/a', 'children'), open('/a')];
  watches.push(open('/a', 'subtree', { spec: { ...watches[3]!.watcher.spec, reportGaps: true } }));
  await turns();
  const texts = watches.map(({ sink }) => sink.pieces[0]!.entries.map(({ path, data }) => path + (data ? '=v' : '')));
  expect(texts).toEqual([['/a'], ['/a=v'], ['/a', '/a/b'], ['/a', '/a/b', '/a/b/c'], []]);
});

it('continues the snapshot of a slow client, and gives a later watch the later state', async () => {
  plant({ pieceBytes: 1 });
  const slow = open('/a/b');
  slow.sink.room = 1;
  await turns();
  tree.delete('/a/b/c');
  const later = open('/a/b');
  await turns();
  await slow.resume();
  expect(later.log).toEqual(['reset requested 5: /a/b']);
  expect(slow.log).toEqual(['reset requested 4: /a/b', 'more requested 4: /a/b/c', '5 deleted /a/b/c']);
});

it('lets a snapshot wait while one that is being read takes the memory', async () => {
  plant({ snapshotsBytesMax: 1 });
  const [first, second] = [open('/a'), open('/z')];
  await turns();
  expect([first.log, second.log]).toEqual([['reset requested 4: /a /a/b /a/b/c'], []]);
  vi.advanceTimersByTime(50);
  await turns();
  expect(second.log).toEqual(['reset requested 4: /z']);
});

it.each([0, 1])('sends nothing to a watch that is closed after %i steps', async (steps) => {
  plant();
  const watches = [open('/a'), open('/a', 'subtree', { withSnapshot: false, from: { epoch: 1, counter: 0 } })];
  await turns(steps);
  for (const { watcher, log, resume } of watches) {
    tree.hub.remove(watcher);
    log.length = 0;
    void resume();
  }
  tree.set('/a', 'new');
  await turns();
  expect(watches.flatMap(({ log }) => log)).toEqual([]);
});

it.each([
  [5, 'reset requested 34: /a'],
  [6, 'failed THROTTLED'],
])('a snapshot that loses the change history %i times ends with: %s', async (times, outcome) => {
  plant();
  const { log } = open('/a');
  for (let n = 0; n < times; n++) {
    await turns(1);
    tree.apply({ kind: 'deleteRecursive', path: '/a/b', expectedVersion: -1 });
    flood();
  }
  await turns();
  expect(log).toEqual([outcome]);
});

it('resets a watch whose changes are evicted while it catches up', async () => {
  plant({}, 300);
  const from = tree.zxid;
  flood(300);
  const { log } = open('/z', 'node', { withSnapshot: false, from });
  await turns(1);
  flood(300);
  await turns();
  expect(log.slice(255)).toEqual(['260 set /z', 'reset tooSlow 604: /z']);
});

it('does not reset a watch that starts at the zxid of a restored snapshot', async () => {
  plant();
  const { log } = open('/z', 'node', { withSnapshot: false, from: tree.zxid });
  await tree.restore();
  for (let epochs = 0; epochs < 2; epochs++) {
    tree.nextEpoch();
    flood(1);
  }
  tree.hub.pump();
  await turns();
  expect(log).toEqual(['1 set /z', '1 set /z']);
});

it('takes the memory of a snapshot that is not being read at once, and repeats that one later', async () => {
  plant({ snapshotsBytesMax: 1, pieceBytes: 1 });
  const slow = open('/a/b');
  slow.sink.room = 1;
  await turns();
  const other = open('/z');
  await turns();
  expect(other.log).toEqual(['reset requested 4: /z']);
  await slow.resume();
  expect(slow.log.slice(1)).toEqual(['reset requested 4: /a/b', 'more requested 4: /a/b/c']);
});

it('gives each watch its own events of a transaction, once, however often it is resumed', async () => {
  plant();
  const from = tree.zxid;
  const then = ['/a', '/a/b', '/z'].map((path) => ({ kind: 'set', path, data: null, expectedVersion: -1 }) as const);
  tree.apply({ kind: 'transaction', compares: [], then, else: [] });
  const start = { withSnapshot: false, from };
  const watches = [open('/a', 'node', start), open('/a', 'subtree', start), open('/', 'children', start)];
  await turns(1);
  for (const { resume } of watches) await resume();
  expect(watches.map(({ log }) => log)).toEqual([['5 set /a'], ['5 set /a + 5 set /a/b'], ['5 set /a + 5 set /z']]);
});

it('starts over if an unfinished snapshot loses its memory because its client stops reading', async () => {
  plant({ snapshotsBytesMax: 1 });
  const slow = open('/a');
  await turns(1);
  slow.sink.writable = false;
  const other = open('/z');
  await turns();
  await slow.resume();
  expect([other.log, slow.log]).toEqual([['reset requested 4: /z'], ['reset requested 4: /a /a/b /a/b/c']]);
});
