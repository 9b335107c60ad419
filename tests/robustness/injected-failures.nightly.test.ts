import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { FaultInjector } from './faults/fault-injector.ts';
import { startTrialCluster, type TrialCluster } from './faults/trial-cluster.ts';
import { Trial } from './faults/trial.ts';
import { until } from '../support/until.ts';

const HOUR_MS = 3_600_000;

describe('three servers whose disks and clocks fail on demand', () => {
  let servers: TrialCluster;
  let injector: FaultInjector;
  let failed = false;

  beforeAll(async () => {
    servers = await startTrialCluster({ size: 3, injected: true });
    injector = new FaultInjector(servers.cluster);
  });
  afterEach(({ task }) => {
    failed ||= task.result?.state === 'fail';
  });
  afterAll(() => servers.end({ keep: failed }));

  test('a leader whose fsync fails exits immediately with code 3, and acknowledges no unwritten write', async () => {
    await using trial = await Trial.start(servers, 'sync');
    const { id } = await servers.cluster.leader();
    await injector.set(id, { disk: { fail: { calls: ['sync'], code: 'EIO' } } });
    const end = await until('the leader to end', () => servers.cluster.end(id));
    expect(end.code).toBe(3);
    await injector.set(id, {});
    await servers.cluster.restart(id);
    await trial.acknowledgedWrites(50);
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
  });

  test('wall clocks that jump by an hour expire no session early', async () => {
    await using trial = await Trial.start(servers, 'clocks');
    for (const wallOffsetMs of [HOUR_MS, -HOUR_MS, 0]) {
      for (const { id } of servers.cluster.members) await injector.set(id, { clock: { wallOffsetMs } });
      await trial.acknowledgedWrites(100);
    }
    await trial.conclude();
    const sessions = trial.history.filter((record) => record.kind === 'session');
    // The history check has verified that none expired early. Make sure that it had sessions.
    expect(sessions.filter(({ event }) => event === 'opened').length).toBeGreaterThan(0);
  });
});
