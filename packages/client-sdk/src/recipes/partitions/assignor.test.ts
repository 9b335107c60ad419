import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { assignPartitions, candidatesOf, type Assignment } from './assignor.ts';

const SAMPLE = { numRuns: 300 };
const range = (length: number): string[] => Array.from({ length }, (_, index) => String(index));
const alike = (workers: readonly string[], count: number) => {
  const accepts = new Set(range(count));
  return new Map(workers.map((worker) => [worker, accepts]));
};
const spread = (counts: readonly number[]): number => Math.max(...counts) - Math.min(...counts);
const countsOf = (assignment: Assignment): number[] => [...assignment.values()].map(({ length }) => length);
const allOf = (assignment: Assignment): string[] => [...assignment.values()].flat().sort();

/** The assignment in which partition `n` belongs to the worker `owners[n]`. */
function assignmentOf(owners: readonly number[]): Assignment {
  return new Map(owners.map((owner) => [String(owner), range(owners.length).filter((_, n) => owners[n] === owner)]));
}

/** The number of partitions that are taken from a worker which is still present. */
function revoked(before: Assignment, after: Assignment): number {
  return [...after].flatMap(([worker, names]) => (before.get(worker) ?? []).filter((name) => !names.includes(name)))
    .length;
}

/** The fewest revocations of any balanced assignment, found by trying all assignments. */
function fewestRevoked(owners: readonly number[], workers: number): number {
  const counts = new Array<number>(workers).fill(0);
  const search = (n: number): number => {
    if (n === owners.length) return spread(counts) <= 1 ? 0 : Infinity;
    const costs = counts.map((count, worker) => {
      counts[worker] = count + 1;
      const cost = search(n + 1) + Number(owners[n]! < workers && owners[n] !== worker);
      counts[worker] = count;
      return cost;
    });
    return Math.min(...costs);
  };
  return search(0);
}

describe('workers that accept the same partitions', () => {
  it('get a balanced assignment, and exhaustive search finds none that revokes fewer', async () => {
    const previousOwners = fc.array(fc.nat(4), { minLength: 1, maxLength: 7, size: 'max' });
    const property = fc.property(previousOwners, fc.integer({ min: 1, max: 4 }), (owners, workers) => {
      const before = assignmentOf(owners);
      const after = assignPartitions(alike(range(workers), owners.length), before);
      expect(allOf(after)).toEqual(range(owners.length).sort());
      expect(spread(countsOf(after))).toBeLessThanOrEqual(1);
      expect(revoked(before, after)).toBe(fewestRevoked(owners, workers));
    });
    await fc.assert(property, SAMPLE);
  });

  it(
    'meet the lower bound on revocations through any joins, leaves and changes of the count',
    { tags: 'slow' },
    async () => {
      const step = fc.tuple(fc.subarray(range(20), { minLength: 1 }), fc.integer({ min: 1, max: 200 }));
      const property = fc.property(fc.array(step, { minLength: 2, maxLength: 6 }), (steps) => {
        let before: Assignment = new Map();
        for (const [workers, count] of steps) {
          before = new Map(
            [...before].map(([worker, names]) => [worker, names.filter((name) => Number(name) < count)]),
          );
          const after = assignPartitions(alike(workers, count), before);
          // A balanced assignment gives each worker `share`, and `count % workers` of them one
          // more. So each worker must lose what it has above `share`, and only that many can lose
          // one less.
          const share = Math.floor(count / workers.length);
          const excess = workers.map((worker) => (before.get(worker)?.length ?? 0) - share).filter((n) => n > 0);
          const bound = excess.reduce((sum, n) => sum + n, 0) - Math.min(excess.length, count % workers.length);
          expect(revoked(before, after)).toBe(bound);
          expect(allOf(after)).toEqual(range(count).sort());
          expect(spread(countsOf(after))).toBeLessThanOrEqual(1);
          before = after;
        }
      });
      await fc.assert(property, SAMPLE);
    },
  );
});

describe('workers that accept different partitions', () => {
  it('get a stable assignment that no single move improves, from any previous assignment', async () => {
    const lists = fc.array(fc.subarray(range(12)), { maxLength: 6 });
    const previous = fc.array(fc.array(fc.constantFrom(...range(14))), { maxLength: 8 });
    const property = fc.property(lists, previous, (accepted, owned) => {
      const workers = new Map(accepted.map((names, worker) => [String(worker), new Set(names)]));
      const after = assignPartitions(workers, new Map(owned.map((names, worker) => [String(worker), names])));
      expect(allOf(after)).toEqual([...new Set(accepted.flat())].sort());
      for (const [worker, names] of after) {
        expect(names.filter((name) => !workers.get(worker)!.has(name))).toEqual([]);
        const lighter = [...workers].filter(([other]) => after.get(other)!.length < names.length - 1);
        expect(names.filter((name) => lighter.some(([, accepts]) => accepts.has(name)))).toEqual([]);
      }
      expect(assignPartitions(workers, after)).toEqual(after);
    });
    await fc.assert(property, SAMPLE);
  });
});

describe('the candidates for an assignment', () => {
  const record = (count: number, failing: string[] = [], hasOtherGroups = false) => ({
    partitions: new Set(range(count)),
    failing,
    hasOtherGroups,
  });
  const assign = (path: string, workers: Record<string, ReturnType<typeof record>>, before: Assignment = new Map()) =>
    Object.fromEntries(assignPartitions(candidatesOf(path, new Map(Object.entries(workers)), before), before));
  const halves = assignmentOf([0, 0, 1, 1]);

  it('take only the failing partition from a worker, and give it none in exchange', () => {
    expect(assign('/a', { 0: record(4, ['0']), 1: record(4) }, halves)).toEqual({ 0: ['1'], 1: ['2', '3', '0'] });
  });

  it('leave a partition where it is if it fails everywhere', () => {
    expect(assign('/a', { 0: record(4, ['0']), 1: record(4, ['0']) }, halves)).toEqual(Object.fromEntries(halves));
  });

  it('include the only worker that lists a partition, in every group', () => {
    const workers = { a: record(1, [], true), b: record(1), c: record(1), d: record(2) };
    for (const path of range(10)) expect(assign(`/${path}`, workers)['d']).toEqual(['1']);
  });

  it('spread groups of one partition evenly on average', () => {
    const names = range(3).map((at) => `worker-000000000${at}`);
    const workers = Object.fromEntries(names.map((name) => [name, record(1, [], true)]));
    const owners = range(900).flatMap((at) => Object.keys(assign(`/streams/s${at}/workers`, workers)));
    expect(owners).toHaveLength(900);
    for (const name of names) expect(owners.filter((owner) => owner === name).length).toBeGreaterThan(250);
  });
});
