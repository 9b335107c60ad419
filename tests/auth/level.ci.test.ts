// @module-tag slow
// Tests the raise to feature level 2, which release 0.2 makes only for an enforced policy.
import { rm } from 'node:fs/promises';
import { createClient } from '@connectrpc/connect';
import { openDataFolder } from '@zkl/log-store';
import { ClusterService, LevelPlan } from '@zkl/protocol';
import { type ZklServer } from '@zkl/server/testing';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { planCluster } from '../support/cluster.js';
import { fileWith, POLICY, startGuarded, tokenOf, transportOf, untilRisen } from './support.js';

/**
 * Starts three servers at feature level 1. The last enforces no policy, and supports up to
 * `levelMax`.
 */
async function startThree(cleanup: Cleanup, auth: { policyFile?: string }, levelMax: number) {
  const cluster = await planCluster(cleanup, 3, { timing: { leaderGraceMs: 30_000 } });
  const lenient = { policyFile: await fileWith(cleanup, `enforce: false\n${POLICY}`) };
  const start = (id: number, knows = 2): Promise<ZklServer> =>
    cluster.start(id, { auth: id === 3 ? lenient : auth, dependencies: { levelMax: knows } });
  const opsAt = ({ address }: ZklServer) => transportOf(cleanup, address.port, 'gRPC', tokenOf('ops'));
  const [first, , last] = [await start(1), await start(2), await start(3, levelMax)];
  const calls = createClient(ClusterService, opsAt(first));
  await cluster.untilUp();
  return { start, opsAt, last, calls, lastFolder: cluster.path(3) };
}

it('the raise to feature level 2 waits for a server that does not support it', async () => {
  await using cleanup = new Cleanup();
  const { start, opsAt, last, calls } = await startThree(cleanup, { policyFile: await fileWith(cleanup, POLICY) }, 1);
  await last.stop();
  const { level } = await calls.planLevel({ plan: LevelPlan.NOW });
  expect(level).toMatchObject({ level: 1, levelMax: 2, members: [1, 2, 3].map(() => ({ levelPrepared: 1 })) });
  await untilRisen(opsAt(await start(3)));
});

it('a leader without a policy completes a prepared raise to feature level 2, and an empty server can join', async () => {
  await using cleanup = new Cleanup();
  const { start, opsAt, last, lastFolder } = await startThree(cleanup, {}, 2);
  await last.stop();
  // Prepare the data directory as a leader with a policy does that dies before the raise.
  const store = await openDataFolder(lastFolder, { serverId: 3, clusterId: 'zkl' });
  await store.open();
  await store.raiseFormat(3);
  await store.close();
  const prepared = await start(3);
  await untilRisen(opsAt(prepared));
  await prepared.stop();
  await rm(lastFolder, { recursive: true });
  await untilRisen(opsAt(await start(3)));
});

it('an operator can hold back the raise to feature level 2', async () => {
  await using cleanup = new Cleanup();
  const { as, setPolicy } = await startGuarded(cleanup, { dependencies: { levelMax: 2 } }, `enforce: false\n${POLICY}`);
  const calls = createClient(ClusterService, as('ops'));

  await calls.planLevel({ plan: LevelPlan.HOLD });
  await setPolicy(POLICY);
  const { level } = await calls.getLevel({});
  expect([level?.level, level?.levelMax, level?.risesInMs]).toEqual([1, 2, undefined]);
  await calls.planLevel({ plan: LevelPlan.WAIT });
  await untilRisen(as('ops'));
});
