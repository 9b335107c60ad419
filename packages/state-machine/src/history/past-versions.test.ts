import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { asCaller, compareZxids, encodeCommand, LEVEL_OF_CALLERS, type Command, type Zxid } from '@zkl/wire';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { ChangeHistory, type ChangeHistoryOptions } from './change-history.ts';
import { ChangeView } from './change-view.ts';
import { pastVersions, type PastVersion, type PastVersionsOptions } from './past-versions.ts';

const ALL = { until: undefined, limit: 1_000, bytesMax: 1e9 };

class Tree extends Feeder {
  readonly history: ChangeHistory;

  constructor(options: ChangeHistoryOptions = {}) {
    const history = new ChangeHistory({ bytesMax: 65_536, ...options });
    super({ history });
    this.history = history;
  }

  present(path: string) {
    const node = this.machine.get(path);
    return node.kind === 'error' ? undefined : node;
  }

  versions(path: string, options: Partial<PastVersionsOptions> = {}) {
    return pastVersions(this.history, path, this.present(path), { ...ALL, ...options });
  }
}

const set = (path: string, text: string) =>
  ({ kind: 'set', path, data: bytesOf(text), expectedVersion: -1 }) satisfies Command;
const create = (path: string, text: string) =>
  ({ kind: 'create', path, data: bytesOf(text), mode: 'persistent' }) satisfies Command;
const remove = (path: string) => ({ kind: 'delete', path, expectedVersion: -1 }) satisfies Command;
const at = (counter: number): Zxid => ({ epoch: 1, counter });
const textOf = (data: Uint8Array | null): string | null => data && Buffer.from(data).toString();
const shown = ({ versions }: { readonly versions: readonly PastVersion[] }): unknown[] =>
  versions.map(({ zxid, stat, data }) => [zxid.counter, stat?.version, textOf(data)]);

describe('pastVersions', () => {
  it("pastVersions lists a znode's versions from the newest back to its creation, including deletions", () => {
    const tree = new Tree();
    for (const command of [create('/a', 'x'), create('/ab', '-'), set('/a', 'y'), remove('/a'), create('/a', '')])
      tree.apply(command);
    const versions = [
      [5, 0, ''],
      [4, undefined, null],
      [3, 1, 'y'],
      [1, 0, 'x'],
    ];
    expect(shown(tree.versions('/a'))).toEqual(versions);
    expect(shown(tree.versions('/a', { until: at(3) }))).toEqual(versions.slice(2));
    expect(tree.versions('/none')).toEqual({ versions: [], more: false });
  });

  it('pastVersions shows only the last of several changes in one transaction', () => {
    const tree = new Tree();
    tree.apply(create('/a', 'x'));
    tree.apply({ kind: 'transaction', compares: [], then: [set('/a', 'hidden'), set('/a', 'y')], else: [] });
    expect(shown(tree.versions('/a'))).toEqual([
      [2, 2, 'y'],
      [1, 0, 'x'],
    ]);
  });

  it('pastVersions returns pages that are limited by count and by bytes', () => {
    const tree = new Tree();
    tree.apply(create('/a', 'x'));
    for (const text of ['1', '2', '3']) tree.apply(set('/a', text));
    expect(tree.versions('/a', { limit: 2 })).toMatchObject({ more: true, versions: [{}, {}] });
    expect(shown(tree.versions('/a', { bytesMax: 0 }))).toEqual([[4, 3, '3']]);
    expect(tree.versions('/a', { until: at(2), limit: 2 }).more).toBe(false);
  });

  it('pastVersions ends with the version that the oldest change replaced, or the current one if none is recorded', () => {
    const tree = new Tree({ changesMax: 2 });
    for (const command of [create('/a', 'x'), create('/b', '-'), set('/a', 'y'), set('/a', 'z')]) tree.apply(command);
    expect(shown(tree.versions('/a'))).toEqual([
      [4, 2, 'z'],
      [3, 1, 'y'],
      [0, 0, 'x'],
    ]);
    expect(shown(tree.versions('/b'))).toEqual([[2, 0, '-']]);
    // The history does not reach back to that zxid. Its floor tells the caller how far it does
    // reach.
    expect([shown(tree.versions('/b', { until: at(1) })), tree.history.floor]).toEqual([[], at(2)]);
  });

  it(
    'pastVersions matches what reads returned at every retained zxid, however small the history is',
    { tags: 'slow' },
    async () => {
      const step = fc.record({
        path: fc.constantFrom('/a', '/ab', '/c'),
        kind: fc.constantFrom('set', 'set', 'create', 'delete'),
        size: fc.nat(300),
      });
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 1, max: 20 }), (steps, changesMax) => {
          const tree = new Tree({ changesMax, bytesMax: 4_096 });
          const seen: Record<string, string | undefined>[] = [{}];
          const read = (path: string) => {
            const node = tree.present(path);
            return node && `${node.stat.version} ${textOf(node.data)}`;
          };
          steps.forEach(({ path, kind, size }, index) => {
            const text = `${index}${'x'.repeat(size)}`;
            tree.apply(kind === 'set' ? set(path, text) : kind === 'create' ? create(path, text) : remove(path));
            seen.push({ '/a': read('/a'), '/ab': read('/ab'), '/c': read('/c') });
          });
          for (const path of ['/a', '/ab', '/c'])
            for (let counter = 1; counter < seen.length; counter += 1) {
              const [version] = tree.versions(path, { until: at(counter), limit: 1 }).versions;
              if (compareZxids(at(counter), tree.history.floor) < 0 && !version?.zxid.counter) continue;
              const found = version?.stat && `${version.stat.version} ${textOf(version.data)}`;
              expect(found, `${path} at ${counter}`).toBe(seen[counter]?.[path]);
            }
        }),
      );
    },
  );
});

describe('changes of persistent znodes that the history has evicted', () => {
  const container = (path: string, text = '') => ({ ...create(path, text), mode: 'container' }) satisfies Command;
  const churn = (tree: Tree, count: number, size = 0): void => {
    for (let i = 0; i < count; i++) {
      tree.apply(container('/lock', '#'.repeat(size)));
      tree.apply(remove('/lock'));
    }
  };

  it.each([0, 5_000])('outlast any number of other changes of %i bytes', (size) => {
    const tree = new Tree({ changesMax: 40 });
    for (const command of [create('/a', 'good'), set('/a', 'bad'), remove('/a')]) tree.apply(command);
    const before = tree.versions('/a');
    for (let i = 0; i < 10; i++)
      tree.apply({ kind: 'transaction', compares: [], then: [create('/b', ''), remove('/none')], else: [] });
    churn(tree, 200, size);
    expect(tree.history.floor.counter).toBeGreaterThan(300);
    expect(tree.versions('/a')).toEqual(before);
    tree.history.reset(tree.history.last);
    expect(tree.versions('/a').versions).toEqual([]);
  });

  it.each([
    { size: 1, kept: 4 },
    { size: 1_000, kept: 2 },
  ])('are limited to a tenth of the history: $kept of $size bytes', ({ size, kept }) => {
    const tree = new Tree({ changesMax: 40 });
    tree.apply(create('/a', ''));
    for (let i = 0; i < 10; i++) {
      tree.apply(set('/a', 'x'.repeat(size)));
      churn(tree, 20);
    }
    expect(tree.versions('/a').versions.filter(({ zxid }) => zxid.counter > 0)).toHaveLength(kept);
  });

  it('are dropped when a later change of their path is not kept, which would leave a gap', () => {
    const tree = new Tree({ changesMax: 40 });
    for (const command of [create('/a', 'old'), remove('/a'), container('/a', 'new'), remove('/a')])
      tree.apply(command);
    churn(tree, 200);
    expect(tree.versions('/a').versions).toEqual([]);
  });

  it('are not taken for those of a similar path', () => {
    const tree = new Tree({ changesMax: 40 });
    for (const path of ['/ab', '/b']) tree.apply(create(path, 'secret'));
    churn(tree, 40);
    expect(tree.versions('/a').versions).toEqual([]);
  });

  it('are not kept while the persistent changes in the history exceed the limits', () => {
    const tree = new Tree({ changesMax: 40 });
    for (let i = 0; i <= 40; i++) tree.apply(create(`/${i}`, ''));
    expect([...tree.history.archivedOf(bytesOf('/0'))]).toEqual([]);
  });

  it('are read in order and without a gap after the floor of the archive', () => {
    const tree = new Tree({ changesMax: 40 });
    const { archive } = tree.history;
    const written: number[] = [];
    const view = new ChangeView();
    for (let i = 0; i < 30; i++) {
      tree.apply(create(`/${i}`, 'x'));
      written.push(tree.history.last.counter);
      churn(tree, 21);
      const read = Array.from({ length: archive.length }, (_, index) => archive.read(index, view) && view.counter);
      expect(read).toEqual(written.slice(-4));
      expect(archive.floor.counter).toBe(written.at(-5) ?? 0);
    }
  });

  const lease = (path: string, text = '') => ({ ...create(path, text), mode: 'ttl', ttlMs: 1e6 }) satisfies Command;
  const lostThrough = (tree: Tree, root: string): number =>
    tree.history.archive.lostValuesThrough(bytesOf(root)).counter;

  it.each([
    ['TTL znodes', lease],
    ['containers', container],
  ])('are not displaced by %s that are deleted with a persistent znode', (_, make) => {
    const tree = new Tree({ changesMax: 100, bytesMax: 1 << 20 });
    tree.apply(create('/a', 'good'));
    for (let i = 0; i < 5; i++) tree.apply(set('/a', `${i}`));
    const before = tree.versions('/a');
    const deleteWith = (parent: string, count: number): number => {
      const paths = Array.from({ length: count }, (__, i) => `${parent}/${i}`);
      for (const command of [create(parent, ''), ...paths.map((path) => make(path))]) tree.apply(command);
      tree.transact({ then: [...paths, parent].map(remove) });
      const { counter } = tree;
      churn(tree, 60);
      return counter;
    };
    const large = deleteWith('/large', 30);
    deleteWith('/small', 3);
    expect(tree.versions('/a')).toEqual(before);
    expect(tree.history.archive.floor.counter).toBe(0);
    expect(tree.history.archive.length).toBeLessThanOrEqual(20);
    expect([lostThrough(tree, '/large'), lostThrough(tree, '/small')]).toEqual([large, 0]);
    expect([...tree.history.archivedOf(bytesOf('/large/0'))]).toEqual([]);
    expect([...tree.history.archivedOf(bytesOf('/small/0'))]).toHaveLength(1);
  });

  it('still lack a later value of a TTL znode when an earlier deletion is dropped', () => {
    const tree = new Tree({ changesMax: 40 });
    const deleteWith = (parent: string, names: readonly number[]): void => {
      const paths = names.map((i) => `${parent}/${i}`);
      for (const command of [create(parent, ''), ...paths.map((path) => lease(path))]) tree.apply(command);
      tree.transact({ then: [...paths, parent].map(remove) });
    };
    deleteWith('/a', [0, 1, 2]);
    tree.apply(lease('/lease', 'mine'));
    const { counter } = tree;
    deleteWith('/b', [0, 1]);
    churn(tree, 40);
    expect([lostThrough(tree, '/a/0') > 0, lostThrough(tree, '/')]).toEqual([true, counter]);
  });

  it.each([
    ["an election's container", container('/x', 'election'), 0],
    ['a container with another value', container('/x', 'electron'), 2],
    ['a TTL znode', lease('/x', 'election'), 2],
  ])('lack a value, or none, once %s is forgotten', (_, command, counter) => {
    const tree = new Tree({ changesMax: 40 });
    for (const each of [command, remove('/x')]) tree.apply(each);
    churn(tree, 40);
    expect([lostThrough(tree, '/'), lostThrough(tree, '/x')]).toEqual([counter, counter]);
  });

  it('keep their caller', () => {
    const tree = new Tree({ changesMax: 40 });
    tree.raiseLevel(LEVEL_OF_CALLERS);
    const writeId = { clientId: 'id', requestId: 1, answeredThrough: 0 };
    tree.applyBytes([asCaller(bytesOf('ann'), encodeCommand(create('/a', 'x'), { writeId }))]);
    churn(tree, 40);
    expect(tree.versions('/a').versions).toMatchObject([{ caller: 'ann' }]);
  });

  it(
    'have no gap and no wrong value, although paths change their kind and transactions fail',
    { tags: 'slow' },
    async () => {
      const step = fc.record({
        path: fc.constantFrom('/a', '/b'),
        kind: fc.constantFrom('set', 'create', 'container', 'remove', 'churn', 'fail'),
        count: fc.nat(40),
        size: fc.nat(8_000),
      });
      await fc.assert(
        fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
          const tree = new Tree({ changesMax: 50 });
          const complete = new Tree({ changesMax: 4_000, bytesMax: 1 << 24 });
          steps.forEach(({ path, kind, count, size }, index) => {
            const filler = Array.from({ length: 2 * count }, (_, i) => container(`/lock-${i}`));
            const then = [set(path, 'never'), ...filler, remove('/none')];
            for (const one of [tree, complete]) {
              if (kind === 'churn') churn(one, count, size);
              else if (kind === 'fail') one.apply({ kind: 'transaction', compares: [], then, else: [] });
              else one.apply({ set, create, container, remove }[kind](path, `value ${index}`));
            }
            const [some, all] = [tree, complete].map((one) =>
              one.versions(path).versions.map(({ data }) => textOf(data)),
            );
            expect(some).toEqual(all!.slice(0, some!.length));
          });
        }),
        { numRuns: 25 },
      );
    },
  );
});
