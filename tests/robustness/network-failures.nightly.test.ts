import { firstSeed } from '@zkl/dev-tools/seeds';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { epochOf } from './faults/failover.ts';
import { startTrialCluster, type TrialCluster } from './faults/trial-cluster.ts';
import { Trial } from './faults/trial.ts';
import type { Network } from './network/network.ts';

describe('network faults between three servers', () => {
  let servers: TrialCluster;
  let network: Network;
  let failed = false;

  beforeAll(async () => {
    servers = await startTrialCluster({ size: 3, network: { seed: firstSeed() } });
    network = servers.network as Network;
  });
  afterEach(({ task }) => {
    failed ||= task.result?.state === 'fail';
    network.heal();
  });
  afterAll(() => servers.end({ keep: failed }));

  /**
   * Waits until writes are acknowledged in a later epoch, while the old leader is still cut off.
   */
  const othersServe = async (trial: Trial, epoch: number): Promise<void> => {
    await trial.next((record) => record.kind === 'create' && epochOf(record.zxid ?? 0) > epoch);
    await trial.acknowledgedWrites(50);
  };

  test('an isolated leader is replaced, and serves no stale read', async () => {
    await using trial = await Trial.start(servers, 'alone');
    await trial.acknowledgedWrites(50);
    const { id } = await servers.cluster.leader();
    const others = network.ids.filter((other) => other !== id);
    const epoch = epochOf(trial.acknowledged);
    // Clients that are pinned to the leader keep calling it, and the history records its responses.
    network.partition([id], others);
    await othersServe(trial, epoch);
    network.heal({ cut: true });
    await servers.cluster.serving();
    await trial.acknowledgedWrites(20);
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
  });

  test('a leader that can send but not receive is replaced, and the delayed messages do no harm', async () => {
    await using trial = await Trial.start(servers, 'deaf');
    await trial.acknowledgedWrites(50);
    const { id } = await servers.cluster.leader();
    const epoch = epochOf(trial.acknowledged);
    for (const other of network.ids) if (other !== id) network.oneWay(other, id, { blocked: true });
    await othersServe(trial, epoch);
    network.heal();
    await servers.cluster.serving();
    await trial.acknowledgedWrites(20);
    await trial.conclude();
    expect(trial.unserved()).toEqual([]);
  });
});
