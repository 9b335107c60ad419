import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { NODE_ARGS } from '../support/server-process.js';
import { PATIENCE_MS, until } from '../support/until.js';
import { Clients } from './clients.js';
import { hasEqualStates, startRelease, type ServerProgram } from './release-servers.js';
import { BuiltRelease, thisRelease } from './programs.js';
import { isInHistory, RELEASE_0_3 } from './release-source.js';
import { changeServer } from './trial.js';

it.skipIf(!isInHistory(RELEASE_0_3.commit))(
  'a cluster of release 0.3 is upgraded, rolled back and raised to feature level 7 under load, and no call fails',
  async () => {
    await using cleanup = new Cleanup();
    const built = await BuiltRelease.build(RELEASE_0_3);
    cleanup.add(() => built.remove());
    const [old, current] = [built.server, thisRelease(NODE_ARGS[0]!)];
    const cluster = await startRelease(cleanup, old);
    const { endpoints } = cluster;
    const open = () => createClient({ endpoints, timeoutMs: PATIENCE_MS });
    const client = cleanup.use(open());
    const clients = await Clients.start({ createClient: open, Lock }, endpoints, { count: 2, rate: 100 });
    cleanup.add(() => clients.close());
    const rollTo = async (program: ServerProgram): Promise<void> => {
      for (const id of cluster.ids) expect((await changeServer(cluster, clients, id, program)).exitCode).toBe(0);
    };

    await rollTo(current);
    const risesInMs = await until('the level to be planned', async () => (await client.cluster.level()).risesInMs);
    expect(risesInMs).toBeGreaterThan(50 * 60_000);
    expect(await client.cluster.level()).toMatchObject({ level: 3, levelMax: 7 });
    await rollTo(old);
    await rollTo(current);
    await client.cluster.planLevel('now');
    await until('feature level 7', async () => (await client.cluster.level()).level === 7);
    await rollTo(current);
    expect(await clients.finish()).toMatchObject({ faults: [], resets: 0 });
    expect(await hasEqualStates(cluster)).toBe(true);
  },
  600_000,
);
