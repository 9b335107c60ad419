// The way to level 2, which a cluster takes only for an enforced policy.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient } from '@connectrpc/connect';
import { openDataFolder } from '@zkl/log-store';
import { ClusterService, LevelPlan } from '@zkl/protocol';
import { createServerIn, type ZklServer } from '@zkl/server/testing';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { membersOf } from '../support/ports.js';
import { until } from '../support/until.js';
import { fileWith, POLICY, startGuarded, tokenOf, transportOf, untilRisen } from './support.js';

/** Three servers at level 1. The last one has no policy, and knows levels up to `levelMax`. */
async function startThree(cleanup: Cleanup, auth: { policyFile?: string }, levelMax: number) {
  const [members, folder] = [await membersOf(3), await temporaryDirectory(cleanup)];
  const start = async (serverId: number, knows = 2): Promise<ZklServer> => {
    const options = { members, serverId, dataFolder: join(folder, String(serverId)), auth: serverId === 3 ? {} : auth };
    const server = await createServerIn({ levelMax: knows }, { ...options, timing: { leaderGraceMs: 30_000 } });
    cleanup.add(() => server.stop({ graceful: false }));
    return server;
  };
  const opsAt = ({ address }: ZklServer) => transportOf(cleanup, address.port, 'gRPC', tokenOf('ops'));
  const [first, , last] = await Promise.all([start(1), start(2), start(3, levelMax)]);
  const calls = createClient(ClusterService, opsAt(first));
  await until('level 1', async () => (await calls.getLevel({})).level?.level === 1);
  return { start, opsAt, last, calls, lastFolder: join(folder, '3') };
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
  const { as, setPolicy } = await startGuarded(cleanup, {}, `enforce: false\n${POLICY}`);
  const calls = createClient(ClusterService, as('ops'));
  await until('level 1', async () => (await calls.getLevel({})).level?.level === 1);
  await calls.planLevel({ plan: LevelPlan.HOLD });
  await setPolicy(POLICY);
  const { level } = await calls.getLevel({});
  expect([level?.level, level?.levelMax, level?.risesInMs]).toEqual([1, 2, undefined]);
  await calls.planLevel({ plan: LevelPlan.WAIT });
  await untilRisen(as('ops'));
});
