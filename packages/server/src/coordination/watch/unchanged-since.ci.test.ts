import { describe, expect, it, vi } from 'vitest';
import { RecordingSink, TestTree, turns } from '../../testing/test-tree.ts';
import { ALL_TYPES } from './watch-spec.ts';
import type { Watcher } from './watcher.ts';

const zxid = (counter: number): { epoch: number; counter: number } => ({ epoch: 1, counter });

describe('a watch that starts from an earlier zxid', () => {
  it('does not read the later changes of other znodes', async () => {
    const tree = new TestTree();
    const paths = Array.from({ length: 500 }, (_, index) => `/lock-${index}`);
    for (const path of paths) tree.create(path);
    const read = vi.spyOn(tree.history, 'read');
    for (const [index, path] of paths.entries()) {
      const watcher = tree.watch(new RecordingSink(), 'node', path, { from: zxid(index + 1) });
      // A stream registers its watches one after the other.
      while (!watcher.upToDate) await turns(1);
      tree.hub.remove(watcher);
    }
    expect(read.mock.calls.length).toBeLessThan(paths.length);
  });

  it('receives the same events as a watch that was open all along, for any scope, types and zxid', async () => {
    const tree = new TestTree();
    const watchers: Watcher[] = [];
    const specs = (['node', 'children', 'subtree'] as const).flatMap((scope) =>
      ['/', '/a', '/a/b', '/a/b/c', '/a/gone', '/a/never', '/gone/x'].flatMap((path) =>
        Array.from({ length: ALL_TYPES }, (_, index) => ({ scope, path, types: index + 1 })),
      ),
    );
    const logsFrom = (counter: number): string[][] =>
      specs.map(({ scope, path, types }) => {
        const sink = new RecordingSink();
        watchers.push(tree.watch(sink, scope, path, { types, from: zxid(counter) }));
        return sink.log;
      });
    const live = logsFrom(0);
    for (const path of ['/other', '/gone', '/gone/x', '/a', '/a/b', '/a/gone']) tree.create(path);
    for (const path of ['/a/b', '/a', '/']) tree.set(path, 'first');
    for (const path of ['/a/b', '/gone/x', '/gone']) tree.delete(path);
    for (const path of ['/a/b', '/a/b/c', '/gone']) tree.create(path);
    tree.delete('/a/gone');
    for (const path of ['/a/b/c', '/a/b']) tree.set(path, 'second');
    const last = tree.zxid.counter;
    // The hub looks at the stat only if there are more changes than it reads directly.
    for (let count = 0; count < 20; count += 1) tree.set('/other', 'unrelated');
    tree.hub.pump();

    for (let from = 0; from <= last; from += 1) {
      const late = logsFrom(from);
      while (tree.hub.behind > 0) await turns(1);
      expect(late).toEqual(live.map((log) => log.filter((line) => Number.parseInt(line) > from)));
    }
    for (const watcher of watchers) tree.hub.remove(watcher);
  });
});
