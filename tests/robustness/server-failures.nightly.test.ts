import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { createClient } from '@zkl/client-sdk';
import { wipe } from './faults/data-folder.ts';
import { startTrialCluster, statusOf, type TrialCluster } from './faults/trial-cluster.ts';
import { Trial } from './faults/trial.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { within } from './faults/within.ts';

describe('server failures in a cluster of three', () => {
  let servers: TrialCluster;
  let failed = false;

  beforeAll(async () => {
    servers = await startTrialCluster({ size: 3 });
  });
  afterEach(({ task }) => {
    failed ||= task.result?.state === 'fail';
  });
  afterAll(() => servers.end({ keep: failed }));

  const followers = async (): Promise<number[]> => {
    const { id } = await servers.cluster.leader();
    return servers.cluster.members.map((member) => member.id).filter((other) => other !== id);
  };

  test('the cluster keeps serving while a follower is paused, and the follower catches up afterwards', async () => {
    await using trial = await Trial.start(servers, 'paused-follower');
    const [follower = 0] = await followers();
    await servers.cluster.kill(follower, 'SIGSTOP');
    await trial.acknowledgedWrites(200);
    await servers.cluster.kill(follower, 'SIGCONT');
    await trial.acknowledgedWrites(50);
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
  });

  test('no acknowledged write is lost when all servers are killed at once', async () => {
    await using trial = await Trial.start(servers, 'killed-all');
    await trial.acknowledgedWrites(100);
    await servers.cluster.stop({ force: true });
    await servers.cluster.spawn();
    await trial.acknowledgedWrites(50);
    await trial.conclude();
    expect(trial.acknowledgements).toBeGreaterThan(150);
  });

  test('with two of three servers down, calls fail in time with NO_QUORUM, and local reads succeed', async () => {
    const timeoutMs = 8_000;
    await using client = createClient({ endpoints: servers.cluster.endpoints, timeoutMs });
    await client.create('/alone', 'before');
    const [survivor = 0, other = 0] = await followers();
    const { id: leader } = await servers.cluster.leader();
    await Promise.all([leader, other].map((id) => servers.cluster.kill(id)));
    await statusOf(servers.cluster, survivor, ({ serving }) => !serving, 'to notice that it is alone');

    const refusal = { code: 'NO_QUORUM', outcome: 'rejected', retryable: true };
    const refused = Promise.all([
      expect(client.set('/alone', 'after')).rejects.toMatchObject(refusal),
      expect(client.get('/alone')).rejects.toMatchObject(refusal),
    ]);
    // Timers fire in order however late they are, so the calls' deadlines come before this one.
    await within(timeoutMs + 1_000, 'both calls to be refused', refused);
    const local = await client.get('/alone', { consistency: 'local' });
    expect([local.serverId, local.text()]).toEqual([survivor, 'before']);

    await servers.cluster.spawn();
    await servers.cluster.serving(undefined, { timeoutMs: PATIENCE_MS });
    const { stat } = await client.set('/alone', 'after');
    // The rejected write has not taken effect later.
    expect(stat.version).toBe(1);
  });

  test('a server that lost its disk does not vote, and gets all data back', async () => {
    await using trial = await Trial.start(servers, 'wiped');
    await trial.acknowledgedWrites(100);
    const [wiped = 0, other = 0] = await followers();
    const { id: leader } = await servers.cluster.leader();
    await Promise.all([wiped, other].map((id) => servers.cluster.kill(id)));
    // Wait for the leader to step down. While it leads, it may safely resync the empty server.
    await statusOf(servers.cluster, leader, ({ serving, role }) => !serving && role === 'looking', 'to step down');
    await wipe(servers.cluster.member(wiped).dataFolder);
    await servers.cluster.spawn([wiped]);
    const met = await statusOf(servers.cluster, wiped, ({ role }) => role === 'looking', 'to look for a leader');
    expect(met.lastLoggedZxid).toBe(0n);
    // The timeout is well above a new server's wait for a leader, so that the outcome is known.
    await using client = createClient({ endpoints: servers.cluster.endpoints, timeoutMs: 8_000 });
    await expect(client.create('/elected-by-an-empty-disk')).rejects.toMatchObject({ outcome: 'rejected' });

    await servers.cluster.spawn([other]);
    await servers.cluster.serving(undefined, { timeoutMs: PATIENCE_MS });
    await trial.acknowledgedWrites(50);
    await trial.conclude();
    const back = await statusOf(servers.cluster, wiped, ({ serving }) => serving, 'to serve');
    expect(Number(back.appliedZxid)).toBeGreaterThanOrEqual(trial.acknowledged);
  });
});
