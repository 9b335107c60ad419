import { expect, it } from 'vitest';
import { describeAgain } from '../shared/report.ts';
import { testLevel } from '../testing/simulation-level-suite.ts';
import { seedsOf } from './session-focus-settings.ts';
import { runWorldSeed, WORLD_LEVEL, type RunWorldOptions } from './simulation-level.ts';

testLevel(WORLD_LEVEL, {
  twice: [14, 22],
  seedsMin: 5,
  reached: ['write done', 'linearizable done', 'local done', 'watch events', 'held', 'permit held'],
  committedMin: 20,
  operationsMin: 20,
});

const WITHOUT_WORKLOAD = { clients: 0, safetyMs: 0, faultEvery: 0 };

/** Expects the seeds to pass, and returns the kinds of events that they have reached. */
async function pass(seeds: readonly number[], options?: RunWorldOptions): Promise<string[]> {
  const reached: string[] = [];
  for (const seed of seeds) {
    const { failure, counts } = await runWorldSeed(seed, options);
    expect(failure, describeAgain('world', seed)).toBeUndefined();
    reached.push(...counts.keys());
  }
  return reached;
}

it("a holder's deadline is never later than the leader's, if messages are late, lost or repeated", async () => {
  const reached = await pass(seedsOf('deadlines', 6));
  for (const kind of ['stream', 'unary', 'lease', 'zookeeper']) expect(reached).toContain(`deadline compared: ${kind}`);
  expect(reached).toEqual(expect.arrayContaining(['held', 'zookeeper ping', 'zookeeper session resumed']));
});

it("whoever receives work sees the giver's writes, if each connection has its own delay", async () => {
  const override = { ...WITHOUT_WORKLOAD, finalScenario: 'handover' } as const;
  const reached = await pass([5, 14, 15, 29, 31], { override });
  for (const recipe of ['lock', 'term', 'permit', 'lease', 'item', 'barrier', 'job'])
    expect(reached).toContain(`handover: ${recipe}`);
});

it.each(['numbers', 'stored'] as const)('a semaphore keeps a limit that changes (%s), with weights', async (limit) => {
  const calls = { sessions: 2, callers: 3, impatientRate: 0.3, waitMsMax: 100, holdMsMax: 50, removeRate: 0 };
  const override = { permits: { ...calls, permits: 5, limit, weightMax: 3 } };
  expect(await pass([1, 2], { override })).toContain('several permits held');
});

it("a burst that fills a mirror's buffer does not leave it behind at a handover", async () => {
  const options = { override: { finalScenario: 'handover', work: undefined } } as const;
  for (const seed of [1_272, 1_212_000_112]) expect(await pass([seed], options)).toContain('handover: barrier');
});

it('a znode that a put has renewed lives its whole TTL again', async () => {
  const override = {
    ttls: true,
    levels: true,
    upgrades: false,
    clients: 3,
    safetyMs: 2_000,
    operatorErrors: [],
    finalScenario: undefined,
  };
  expect(await pass([1, 2, 3], { override })).toContain('time to live renewed');
});

it('an item and its missing parents are one write', async () => {
  const override = { parents: true, levels: true, clients: 3, safetyMs: 2_000, finalScenario: undefined };
  expect(await pass([1, 2, 3], { override })).toContain('item created with its parent');
});

it('a write that was given up takes effect before the next write and handover, or never', async () => {
  const reached = await pass([5, 14, 15], { override: { ...WITHOUT_WORKLOAD, finalScenario: 'givenUpWrites' } });
  const stalls = ['write stalled in a connection', 'write stalled in a follower'];
  expect(reached).toEqual(expect.arrayContaining([...stalls, 'write unknown', 'unknown write took effect']));
});

it('a long write causes no election, and hides no frozen leader', async () => {
  const work = { blockChangesMax: 2, expiryChangesMax: 3, deleteMs: 0 };
  const override = { ...WITHOUT_WORKLOAD, servers: 3, finalScenario: 'longWrite', work } as const;
  expect(await pass([1, 2, 3, 4], { override })).toContain('long write');
});

it('healthy clients get locks and write beside a slow one', async () => {
  const reached = await pass(seedsOf('slowClient', 3));
  for (const role of ['waits', 'releases', 'dies']) expect(reached).toContain(`slow client ${role}`);
});

it('a follower forwards a burst of large writes over slow links in time', async () => {
  const { failure, counts } = await runWorldSeed(99_200_276, { liveness: true });
  expect(failure).toBeUndefined();
  expect(counts.get('scene largeWrites')).toBe(1);
});
