import { createClient } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { failOver } from './faults/failover.ts';
import { startTrialCluster, statusOf, type TrialCluster } from './faults/trial-cluster.ts';
import { Trial } from './faults/trial.ts';
import { until } from '../support/until.ts';
import { isDone } from './workload/caller.ts';

/**
 * The limit for a failover of real processes, which no fake clock can measure. It leaves room for a
 * busy machine. `npm run bench -- compare` measures the real time on a quiet one.
 */
const GAP_MS_MAX = 5_000;
const FREEZES = 4;

describe('the leader of three servers, under load', () => {
  let servers: TrialCluster;
  let failed = false;

  beforeAll(async () => {
    servers = await startTrialCluster({ size: 3 });
  });
  afterEach(({ task }) => {
    failed ||= task.result?.state === 'fail';
  });
  afterAll(() => servers.end({ keep: failed }));

  test('killing the leader three times loses or duplicates no write, and no client sees an error', async () => {
    await using trial = await Trial.start(servers, 'killed-leader');
    for (let round = 1; round <= 3; round += 1) {
      await trial.acknowledgedWrites(50);
      const { leader, gapMs } = await failOver(trial, 'SIGKILL');
      expect(gapMs).toBeLessThan(GAP_MS_MAX);
      await servers.cluster.restart(leader);
    }
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
    expect(trial.acknowledgements).toBeGreaterThan(150);
  });

  test('a paused leader is replaced, and serves no stale read when it resumes', async () => {
    await using trial = await Trial.start(servers, 'paused-leader');
    const { busyKey } = trial.workload;
    const { id } = await servers.cluster.leader();
    const caller = trial.workload.addCaller({ server: id, timeoutMs: 15_000 });
    await caller.get(busyKey);
    const { leader, gapMs } = await failOver(trial, 'SIGSTOP');
    expect(leader).toBe(id);
    expect(gapMs).toBeLessThan(GAP_MS_MAX);
    // The paused leader finds these reads in its socket before it learns that it was deposed.
    const asked = Array.from({ length: 50 }, () => caller.get(busyKey));
    await trial.acknowledgedWrites(20);
    await servers.cluster.kill(id, 'SIGCONT');
    const answers = await Promise.all(asked);
    await trial.acknowledgedWrites(20);
    expect(answers.filter(isDone).length).toBeGreaterThan(0);
    // The history check fails if any of these reads was stale.
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
  });

  test('a client whose leader is frozen finds the new leader through the other servers', async () => {
    // Calls time out before the client gives up on a silent server, so it must ask the others.
    await using client = createClient({ endpoints: servers.cluster.endpoints, attemptTimeoutMs: 60_000 });
    await client.create('/frozen-leader');
    for (let freeze = 0; freeze < FREEZES; freeze += 1) {
      const { id } = await servers.cluster.leader();
      await until('the client is on the leader', async () => {
        await client.set('/frozen-leader', 'before');
        return (await client.get('/frozen-leader')).serverId === id || undefined;
      });
      await servers.cluster.kill(id, 'SIGSTOP');
      await client.set('/frozen-leader', 'after', { timeoutMs: 20_000 });
      await servers.cluster.kill(id, 'SIGCONT');
      await statusOf(servers.cluster, id, ({ serving, role }) => serving && role === 'following', 'follows again');
    }
  });

  test('a leader that is stopped gracefully hands over, and no client sees an error', async () => {
    await using trial = await Trial.start(servers, 'stopped-leader');
    await trial.acknowledgedWrites(50);
    const { leader, gapMs } = await failOver(trial, 'SIGTERM');
    await trial.acknowledgedWrites(50);
    await servers.cluster.restart(leader);
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
    expect(gapMs).toBeLessThan(GAP_MS_MAX);
  });
});
