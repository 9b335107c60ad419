import { createClient, enqueue, type Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { NODE_ARGS } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { RELEASE_OF_LEVEL_7, startAtLevel7 } from './level-7.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { hasEqualStates, startAs, type ServerProgram } from './release-servers.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

it.skipIf(!isInHistory(RELEASE_OF_LEVEL_7.commit))(
  'enqueue creates its parents throughout an upgrade and a rollback, and in the same write from feature level 8',
  async () => {
    await using cleanup = new Cleanup();
    const built = await BuiltRelease.build(PREVIOUS_RELEASE);
    cleanup.add(() => built.remove());
    const [old, current] = [built.server, thisRelease(NODE_ARGS[0]!)];
    const cluster = await startAtLevel7(cleanup, old);
    const options = { discover: false, timeoutMs: PATIENCE_MS, logger: false } as const;
    const clients = cluster.endpoints.flatMap((endpoint) =>
      [true, false].map((stream) => cleanup.use(createClient({ ...options, endpoints: [endpoint], stream }))),
    );
    const change = async (id: number, program: ServerProgram): Promise<void> => {
      await cluster.stop([id]);
      await startAs(cluster, id, program);
    };
    let queues = 0;
    const isOneWrite = async (client: Client): Promise<boolean> => {
      const path = `/queue-${queues++}`;
      await enqueue(client, path, 'item');
      const [queue, item] = await Promise.all([path, `${path}/items/item-0000000000`].map((at) => client.exists(at)));
      expect(await client.exists(`${path}/items`)).toMatchObject({ numChildren: 1 });
      return queue!.czxid === item!.czxid;
    };
    const expectOneWrite = async (isOne: boolean): Promise<void> =>
      expect(await Promise.all(clients.map(isOneWrite))).toEqual(clients.map(() => isOne));

    await expectOneWrite(false);
    // After the rollback, a client without a stream sends its next request to the old release.
    for (const [id, program] of [
      [1, current],
      [1, old],
      [1, current],
      [2, current],
      [3, current],
    ] as const) {
      await change(id, program);
      await expectOneWrite(false);
    }
    await clients[0]!.cluster.planLevel('now');
    for (const client of clients) await until('one write', () => isOneWrite(client));
    await expectOneWrite(true);
    for (let at = 0; at < queues; at++)
      expect(await new Inspector(clients[0]!).describeZnode(`/queue-${at}`)).toMatchObject({ container: true });
    expect(await hasEqualStates(cluster)).toBe(true);
  },
);
