// The way to level 2, which a cluster of release 0.2 takes only for an enforced policy.
import { rm } from 'node:fs/promises';
import { createClient } from '@connectrpc/connect';
import { openDataFolder } from '@zkl/log-store';
import { ClusterService, LevelPlan } from '@zkl/protocol';
import { type ZklServer } from '@zkl/server/testing';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { planCluster } from '../support/cluster.js';
import { fileWith, POLICY, startGuarded, tokenOf, transportOf, untilRisen } from './support.js';

/** Three servers at level 1. The last one has no policy, and knows levels up to `levelMax`. */
async function startThree(cleanup: Cleanup, auth: { policyFile?: string }, levelMax: number) {
  const cluster = await planCluster(cleanup, 3, { timing: { leaderGraceMs: 30_000 } });
  const start = (id: number, knows = 2): Promise<ZklServer> =>
    cluster.start(id, { auth: id === 3 ? {} : auth, dependencies: { levelMax: knows } });
  const opsAt = ({ address }: ZklServer) => transportOf(cleanup, address.port, 'gRPC', tokenOf('ops'));
  const [first, , last] = [await start(1), await start(2), await start(3, levelMax)];
  const calls = createClient(ClusterService, opsAt(first));
  await cluster.untilUp();
  return { start, opsAt, last, calls, lastFolder: cluster.path(3) };
}

it('waits for a server that does not know the level', async () => {
  await using cleanup = new Cleanup();
  const { start, opsAt, last, calls } = await startThree(cleanup, { policyFile: await fileWith(cleanup, POLICY) }, 1);
  await last.stop();
  const { level } = await calls.planLevel({ plan: LevelPlan.NOW });
  expect(level).toMatchObject({ level: 1, levelMax: 2, members: [1, 2, 3].map(() => ({ levelPrepared: 1 })) });
  await untilRisen(opsAt(await start(3)));
});

it('is finished by a leader without a policy once a folder is prepared, and takes an empty server in', async () => {
  await using cleanup = new Cleanup();
  const { start, opsAt, last, lastFolder } = await startThree(cleanup, {}, 2);
  await last.stop();
  // As a leader with a policy leaves it that dies before the raise.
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

it('can be held', async () => {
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
