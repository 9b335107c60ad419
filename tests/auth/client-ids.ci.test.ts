// Tests that a client id belongs to one caller, on every server of a cluster.
import { writeFile } from 'node:fs/promises';
import { createClient } from '@connectrpc/connect';
import { createClient as createSdk } from '@zkl/client-sdk';
import { HistoryService, ZnodeService } from '@zkl/protocol';
import { appendEncodedWrite, asCaller, ByteWriter, encodeCommand } from '@zkl/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { codeOf, exchange, fileWith, POLICY, tokenOf, transportOf, WAYS, type Way } from './support.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let policyFile: string;
const IDS = [1, 2, 3];
const as = (name: string, id = 1, way: Way = 'gRPC') =>
  transportOf(cleanup, cluster.servers.get(id)!.address.port, way, tokenOf(name));
const sdkOf = (name: string) =>
  createSdk({ endpoints: Object.values(cluster.members), credentials: { token: tokenOf(name) }, timeoutMs: 60_000 });

async function setPolicy(text: string): Promise<void> {
  await writeFile(policyFile, text);
  for (const server of cluster.servers.values()) await server.reload();
}

beforeAll(async () => {
  policyFile = await fileWith(cleanup, POLICY);
  cluster = await startCluster(cleanup, 3, {
    auth: { policyFile },
    limits: { ephemeralsTogetherMax: 2 },
    timing: { electionTimeoutMs: 3_000, leaderGraceMs: 30_000 },
  });
});
afterAll(() => cleanup[Symbol.asyncDispose]());

it.each(WAYS)(
  "a caller that reuses another's write id gets neither its response nor its data, over %s",
  async (way) => {
    const clientId = way.padEnd(22, '.');
    const request = {
      writeId: { clientId, requestId: 1n },
      then: [{ kind: { case: 'get' as const, value: { path: '/' } } }],
    };
    const owner = createClient(ZnodeService, as('ops', 1, way));
    const first = await owner.transact(request);
    for (const id of IDS) {
      const thief = as('other', id, way);
      expect(await codeOf(createClient(ZnodeService, thief).transact({ ...request, then: [] }))).toBe(
        'CLIENT_FORGOTTEN',
      );
      const tags = { writeId: { clientId, requestId: 1, answeredThrough: 0 } };
      expect(
        await exchange(thief, [{ command: { kind: 'transaction', compares: [], then: [], else: [] }, tags }]),
      ).toMatchObject([{ code: 'CLIENT_FORGOTTEN' }]);
    }
    expect((await owner.transact(request)).header?.zxid).toBe(first.header?.zxid);
  },
);

it('a write in which the client names its own caller is rejected', async () => {
  const stream = await StreamClient.open(as('ops'));
  const writeId = { clientId: 'x'.repeat(22), requestId: 1, answeredThrough: 0 };
  const writer = new ByteWriter();
  appendEncodedWrite(
    asCaller(Buffer.from('app'), encodeCommand({ kind: 'delete', path: '/a', expectedVersion: -1 }, { writeId })),
    writer,
  );
  stream.send({ operations: writer.content() });
  expect(await stream.nextReplies(1)).toMatchObject([{ kind: 'refused', code: 'BAD_ARGUMENTS' }]);
  stream.end();
});

it("the caller's name counts towards the size of a write, on the leader and on followers", async () => {
  const tags = { writeId: { clientId: 'l'.repeat(22), requestId: 1, answeredThrough: 0 } };
  const setOf = (bytes: number) =>
    ({ kind: 'set', path: '/', data: new Uint8Array(bytes), expectedVersion: -1 }) as const;
  const room = 4 * 1024 * 1024 - asCaller(Buffer.from('ops'), encodeCommand(setOf(0), tags)).length;
  const { serverId } = (await cluster.leader()).status();
  for (const id of [serverId, (serverId % 3) + 1]) {
    const send = (bytes: number) => exchange(as('ops', id, 'frames'), [{ command: setOf(bytes), tags }]);
    expect(await send(room + 1)).toMatchObject([{ kind: 'refused', code: 'MESSAGE_TOO_LARGE' }]);
    // This error comes from the state machine, so the write has reached the log.
    expect(await send(room)).toMatchObject([{ kind: 'error', code: 'VALUE_TOO_LARGE' }]);
  }
});

it('a session with many ephemeral znodes still ends in several steps under a policy', async () => {
  await using client = sdkOf('ops');
  const session = await client.session({ timeoutMs: 60_000 });
  for (const name of 'abcdef') await session.create(`/ephemeral-${name}`, '', { mode: 'ephemeral' });
  await session.close();
  const history = createClient(HistoryService, as('ops'));
  const endOf = async (name: string) =>
    (await history.getHistory({ path: `/ephemeral-${name}` })).versions.find(({ deleted }) => deleted)!.zxid;
  expect(await endOf('f')).toBeLessThan(await endOf('a'));
});

it('a client keeps writing after the policy renames its caller', async () => {
  await using client = sdkOf('writer');
  await client.create('/renamed');
  await setPolicy(POLICY.replaceAll(' writer', ' author'));
  // Once this read has a response, the client has opened a new stream.
  await expect(client.get('/renamed')).rejects.toMatchObject({ code: 'NO_AUTH' });
  expect((await client.set('/renamed', 'a')).stat.version).toBe(1);
});

it('a restarted server replays its log to the same state as the others', async () => {
  await cluster.servers.get(2)!.stop();
  await (
    await cluster.start(2)
  ).ready;
  const statuses = await until('all at one zxid', () => {
    const all = [...cluster.servers.values()].map((server) => server.status());
    return new Set(all.map(({ applied }) => JSON.stringify(applied))).size === 1 && all;
  });
  expect(new Set(statuses.map(({ digest }) => digest)).size).toBe(1);
});
