import { describe, expect, it } from 'vitest';
import { CORE_LEVEL } from '../core/simulation-level.ts';
import { NODE_LEVEL } from '../node/simulation-level.ts';
import { WORLD_LEVEL } from '../world/simulation-level.ts';
import { runEvents, runEventsAtOnce } from './drive-event-loop.ts';
import { prepareSeed, runSeed } from './run-seed.ts';

/** Settings without random faults. */
const QUIET = { servers: 3, faultEvery: 0 };

interface Steered {
  readonly servers: readonly { readonly id: number; readonly isLeading: boolean }[];
}

/** The current leader, unless it is the server `not`. */
function leaderOf<C extends Steered>({ servers }: C, not?: C['servers'][number]): C['servers'][number] | undefined {
  return servers.find((server) => server.isLeading && server !== not);
}

describe('a simulation that is stepped manually', () => {
  it('simulated consensus cores elect a new leader and converge after the test crashes the leader', () => {
    const cluster = prepareSeed(CORE_LEVEL, 1, { override: QUIET });
    const events = cluster.events();
    expect(runEventsAtOnce(events, () => leaderOf(cluster) === undefined)).toBe(true);
    const first = cluster.servers.find(({ isLeading }) => isLeading)!;
    first.crash();
    expect(first.isRunning).toBe(false);
    expect(runEventsAtOnce(events, () => leaderOf(cluster, first) === undefined)).toBe(true);
    first.start();
    expect(runEventsAtOnce(events)).toBe(false);
    expect(cluster.servers.every(({ core }) => core?.status.serving)).toBe(true);
  });

  it('simulated consensus nodes elect a new leader and converge after the test stops the leader', async () => {
    const cluster = prepareSeed(NODE_LEVEL, 1, { members: false, override: { ...QUIET, lateServers: 0 } });
    const events = cluster.events();
    // Until the cluster has a history, the others wait for a stopped server, which wins again.
    expect(await runEvents(events, () => !cluster.servers.every(({ run }) => run?.node.status.serving))).toBe(true);
    const first = cluster.servers.find(({ isLeading }) => isLeading)!;
    first.stop();
    expect(await runEvents(events, () => first.isRunning)).toBe(true);
    expect(await runEvents(events, () => leaderOf(cluster, first) === undefined)).toBe(true);
    // The simulated supervisor restarts the stopped server.
    expect(await runEvents(events)).toBe(false);
    expect(cluster.servers.every(({ run }) => run?.node.status.serving)).toBe(true);
  });

  it('simulated servers with clients elect a new leader and converge after the test stops the leader', async () => {
    const override = { ...QUIET, clients: 1, operatorErrors: [], upgrades: false, safetyMs: 4_000 };
    const world = prepareSeed(WORLD_LEVEL, 1, { override });
    const events = world.events();
    expect(await runEvents(events, () => leaderOf(world) === undefined)).toBe(true);
    const first = world.servers.find(({ isLeading }) => isLeading)!;
    first.stop();
    expect(await runEvents(events, () => first.isRunning)).toBe(true);
    expect(await runEvents(events, () => leaderOf(world, first) === undefined)).toBe(true);
    expect(await runEvents(events)).toBe(false);
    expect(world.calls.some(({ outcome }) => outcome === 'done')).toBe(true);
  });

  it('a simulation that is stepped manually has the same trace hash as an uninterrupted run', async () => {
    const cluster = prepareSeed(NODE_LEVEL, 3);
    const events = cluster.events();
    let steps = 0;
    for (let shouldContinue = true; shouldContinue; steps++) {
      let isFirst = true;
      shouldContinue = await runEvents(events, () => isFirst && !(isFirst = false));
    }
    expect(steps).toBeGreaterThan(100);
    expect(cluster.trace.hash).toBe((await runSeed(NODE_LEVEL, 3)).traceHash);
  });
});
