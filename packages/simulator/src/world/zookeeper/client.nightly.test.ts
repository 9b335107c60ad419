import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { runManyWorlds, runWorldSeed } from '../simulation-level.ts';

it.each([
  { members: false, reached: ['write', 'read', 'event', 'setWatches', 'session resumed'] },
  { members: true, reached: ['write', 'read'] },
])(
  'simulated ZooKeeper clients are served, and every safety property holds (members: $members)',
  async ({ members, reached }) => {
    const missing = new Set(reached.map((kind) => `zookeeper ${kind}`));
    let done = 0;
    const { failures, counts } = await runManyWorlds({
      from: firstSeed(),
      seeds: 100,
      zookeeper: true,
      members,
      after: (run) => {
        for (const [kind, count] of run.counts) if (count > 0) missing.delete(kind);
        // Eight seeds may all lack one kind of call.
        return ++done < 8 || missing.size > 0;
      },
    });
    expect(failures.map(({ seed, failure }) => `seed ${seed}: ${failure?.message}`)).toEqual([]);
    for (const kind of reached) expect(counts.get(`zookeeper ${kind}`), kind).toBeGreaterThan(0);
  },
);

it('a simulation with ZooKeeper clients is deterministic for a given seed', async () => {
  const options = { zookeeper: true, members: false };
  const [first, second] = [await runWorldSeed(2, options), await runWorldSeed(2, options)];
  expect(first.counts.get('zookeeper write')).toBeGreaterThan(0);
  expect(second.traceHash).toBe(first.traceHash);
});
