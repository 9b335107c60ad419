// Tests one client that keeps the server busy with large reads, by each protocol. The server runs
// in this process, so the order of responses depends on event loop iterations and not on speed.
import { createClient as connectClient } from '@connectrpc/connect';
import { createClient, type Client } from '@zkl/client-sdk';
import { Consistency, ZnodeService } from '@zkl/protocol';
import { ZXID_ZERO } from '@zkl/wire';
import { requests as r, type RawClient } from '@zkl/zookeeper/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { exchange, fileWith, POLICY, tokenOf, transportOf, WAYS } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { NEVER_MS } from '../support/until.ts';
import { CONNECT_GRANT } from '../zookeeper/guarded.ts';
import { openSession, startZklServer } from '../zookeeper/harness.ts';

const CHILDREN = 100_000;
const COUNTS = 40;
const LARGE = '/top/app';
const SMALL = '/top/apple';
const read = { consistency: Consistency.LOCAL };

const cleanup = new Cleanup();
let address = '';
let port = 0;
let other: RawClient;
let app: Client;

async function keeperOf(caller: string): Promise<RawClient> {
  const { client } = await openSession(cleanup, address);
  await client.call(r.auth('digest', `user:${tokenOf(caller)}`));
  return client;
}

beforeAll(async () => {
  const auth = { policyFile: await fileWith(cleanup, POLICY + CONNECT_GRANT) };
  const started = await startZklServer(cleanup, { auth, timing: { requestTimeoutMs: 120_000 } });
  address = started.address;
  port = started.server.address.port;
  const ops = await keeperOf('ops');
  await ops.call(r.multi(r.create('/top'), r.create(LARGE), r.create(SMALL)));
  for (let first = 0; first < CHILDREN; first += 5_000)
    await ops.call(r.multi(...Array.from({ length: 5_000 }, (_, n) => r.create(`${LARGE}/${first + n}`))));
  other = await keeperOf('other');
  const options = { credentials: { token: tokenOf('app') }, timeoutMs: NEVER_MS, attemptTimeoutMs: NEVER_MS };
  app = cleanup.use(createClient({ endpoints: [address], ...options }));
}, 120_000);
afterAll(() => cleanup[Symbol.asyncDispose]());

/** Counts the responses that the other caller gets while the work runs. */
async function during<T>(work: Promise<T>): Promise<{ result: T; otherReads: number }> {
  const progress = { isDone: false };
  const done = work.finally(() => (progress.isDone = true));
  let otherReads = 0;
  for (; !progress.isDone; otherReads++) await other.call(r.getChildren(SMALL));
  return { result: await done, otherReads };
}

/** Expects that the other caller is served between the first and the last of the counts. */
async function expectInterleaved(count: () => Promise<number | bigint>): Promise<void> {
  const counts: number[] = [];
  const all = Array.from({ length: COUNTS }, () => count().then((value) => counts.push(Number(value))));
  await Promise.race(all);
  await other.call(r.getChildren(SMALL));
  const answeredBefore = counts.length;
  await Promise.all(all);
  expect(answeredBefore).toBeLessThan(COUNTS);
  expect(counts).toEqual(Array(COUNTS).fill(CHILDREN));
}

it("pipelined counts on the SDK's stream let another caller read in between", async () => {
  await expectInterleaved(async () => (await app.count(LARGE)).count);
});

it('pipelined counts of a ZooKeeper client let another caller read in between', async () => {
  const client = await keeperOf('app');
  await expectInterleaved(() => client.call(r.getAllChildrenNumber(LARGE)));
});

it.each(WAYS)('concurrent unary counts by %s let another caller read in between', async (way) => {
  const znodes = connectClient(ZnodeService, transportOf(cleanup, port, way, tokenOf('app')));
  await expectInterleaved(async () => (await znodes.count({ path: LARGE, read }, { timeoutMs: 120_000 })).count);
});

it.each(WAYS)('the reads of one Exchange by %s keep their order, and let another caller read', async (way) => {
  const reads = Array.from({ length: COUNTS }, (_, n) => ({
    ...{ kind: 'read', query: { kind: 'count', path: n % 4 === 0 ? `${LARGE}/${n}` : LARGE } },
    ...{ linearizable: false, atLeast: undefined },
  })) as Parameters<typeof exchange>[1];
  const { result, otherReads } = await during(exchange(transportOf(cleanup, port, way, tokenOf('app')), reads));
  expect(result).toMatchObject(reads.map((_, n) => ({ count: n % 4 === 0 ? 0 : CHILDREN })));
  expect(otherReads).toBeGreaterThan(2);
});

it('a multiRead of a ZooKeeper client shows one state, although another client writes meanwhile', async () => {
  const [client, writer] = [await keeperOf('app'), await keeperOf('ops')];
  const multiRead = client.call(r.multiRead(r.getData(LARGE), r.getChildren(LARGE), r.getChildren(LARGE)));
  const progress = { isDone: false };
  const done = multiRead.finally(() => (progress.isDone = true));
  const created: string[] = [];
  while (!progress.isDone) created.push(await writer.call(r.create(`${LARGE}/0-${created.length}`)));
  const [data, ...lists] = (await done).map(({ value }) => value) as [{ stat: { numChildren: number } }, ...string[][]];
  expect(lists.map(({ length }) => length)).toEqual([data.stat.numChildren, data.stat.numChildren]);
  await writer.call(r.multi(...created.map((path) => r.delete(path))));
});

it('a setWatches of 100,000 paths lets another caller read', async () => {
  const client = await keeperOf('app');
  const exists = Array.from({ length: 100_000 }, (_, n) => `${LARGE}/missing-${n}`);
  const { otherReads } = await during(client.call(r.setWatches(ZXID_ZERO, { exists })));
  expect(otherReads).toBeGreaterThan(2);
  await client.call(r.create(exists.at(-1)!));
  expect(client.events).toMatchObject([{ path: exists.at(-1) }]);
});
