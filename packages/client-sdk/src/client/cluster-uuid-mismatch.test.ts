import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  createClient,
  isZklError,
  withLock,
  type Client,
  type ClientLogger,
  type HistoryChange,
  type ZklError,
} from '../index.ts';
import { StreamServer } from '../testing/fake-stream-server.ts';
import { TestCluster } from '../testing/test-cluster.ts';
import { createClientOver } from './create-client-over.ts';

const first = new Uint8Array(16).fill(0x11);
const second = new Uint8Array(16).fill(0x22);
/** The source of a restore that the client has not known. */
const ancestor = new Uint8Array(16).fill(0x33);
const PATIENT = { timeoutMs: 15_000 };
const changed = (kind: HistoryChange['kind']): HistoryChange[] => [
  { kind, before: '11'.repeat(16), now: '22'.repeat(16) },
];

const ended: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const end of ended.splice(0).reverse()) await end();
});

function tellingOf(client: Client): HistoryChange[] {
  const changes: HistoryChange[] = [];
  client.onHistory((change) => changes.push(change));
  ended.push(() => client.close());
  return changes;
}

async function failure(promise: Promise<unknown>): Promise<ZklError> {
  const error: unknown = await promise.then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  if (!isZklError(error)) throw new Error('Expected a ZklError', { cause: error });
  return error;
}

describe('over the stream', () => {
  /** A client with two writes of which one is applied, and neither is answered. */
  async function startUnanswered() {
    const server = new StreamServer();
    server.history = first;
    const logger = { info: vi.fn(), warn: vi.fn<ClientLogger['warn']>() };
    const client = createClientOver(server.open, { endpoints: ['127.0.0.1:1'], discover: false, logger, ...PATIENT });
    const changes = tellingOf(client);
    await client.delete('/answered');
    server.isMute = true;
    const writes = [client.delete('/a'), client.delete('/b')];
    await vi.waitFor(() => expect(server.applied).toContain('/b'), { timeout: 10_000, interval: 0 });
    server.history = second;
    server.parentHistory = ancestor;
    return { server, client, changes, writes, logger };
  }

  it.each([
    ['replaced', 1],
    ['restored', 0],
  ])('a client whose data were %s logs cluster_replaced %d times', async (kind, times) => {
    const { server, client, writes, logger } = await startUnanswered();
    if (kind === 'restored') server.parentHistory = first;
    server.cut();
    await Promise.allSettled(writes);
    await client.delete('/c');
    const warning: unknown[] = [{ event: 'cluster_replaced' }, expect.stringMatching(/from 1{32} to 2{32}/)];
    const warnings = logger.warn.mock.calls.filter(([{ event }]) => event === 'cluster_replaced');
    expect(warnings).toEqual(Array.from({ length: times }, () => warning));
  });

  it('a client refuses a cluster that has started empty, and follows its restore', async () => {
    const { server, client, changes, writes, logger } = await startUnanswered();
    const outcomes = writes.map(failure);
    server.parentHistory = new Uint8Array(0);
    server.cut();
    const refusal = { code: 'CLUSTER_REPLACED', message: expect.stringMatching(/Restore .* or restart/) as string };
    for (const error of await Promise.all(outcomes)) expect(error).toMatchObject({ ...refusal, outcome: 'unknown' });
    const calls = [client.delete('/refused'), client.cluster.members(), withLock(client, '/lock', () => undefined)];
    for (const error of await Promise.all(calls.map(failure)))
      expect(error).toMatchObject({ ...refusal, outcome: 'rejected' });
    expect(logger.warn.mock.calls.filter(([{ event }]) => event === 'cluster_replaced')).toHaveLength(1);
    expect(changes).toEqual([]);
    server.parentHistory = first;
    await client.delete('/c');
    expect(server.applied).toEqual(['/answered', '/a', '/b', '/c']);
    expect(changes).toEqual(changed('restored'));
  });

  it('a client that has returned to its cluster reports the same empty one again', async () => {
    const { server, client, writes, logger } = await startUnanswered();
    const settled = Promise.allSettled(writes);
    server.parentHistory = new Uint8Array(0);
    for (const history of [second, first, second]) {
      server.history = history;
      server.cut();
      await settled;
      const isServed = () =>
        client.delete('/c').then(
          () => true,
          () => false,
        );
      await expect.poll(isServed, { timeout: 10_000 }).toBe(history === first);
    }
    expect(logger.warn.mock.calls.filter(([{ event }]) => event === 'cluster_replaced')).toHaveLength(2);
  });

  it('a client whose data were restored sends what has no answer again, under its numbers', async () => {
    const { server, client, changes, writes } = await startUnanswered();
    server.parentHistory = first;
    server.cut();
    await Promise.all(writes);
    await client.delete('/c');
    expect(server.applied).toEqual(['/answered', '/a', '/b', '/c']);
    expect(changes).toEqual(changed('restored'));
  });

  it('a client whose data were replaced leaves open what was sent, and begins anew', async () => {
    const { server, client, changes, writes } = await startUnanswered();
    const outcomes = writes.map(failure);
    server.cut();
    for (const error of await Promise.all(outcomes)) {
      expect(error).toMatchObject({ code: 'OTHER_HISTORY', outcome: 'unknown', retryable: true });
    }
    await client.delete('/c');
    expect(server.applied).toEqual(['/answered', '/a', '/b', '/c']);
    expect(changes).toEqual(changed('replaced'));
  });
});

describe('by calls of their own', () => {
  async function start(size: number, options: { discover?: boolean } = {}) {
    const cluster = await TestCluster.start(size);
    ended.push(() => cluster[Symbol.asyncDispose]());
    cluster.history = first;
    const client = createClient({ endpoints: cluster.endpoints, stream: false, ...PATIENT, ...options });
    const changes = tellingOf(client);
    await client.create('/a', 'one');
    cluster.parentHistory = ancestor;
    return { cluster, client, changes };
  }

  it('a write whose answer was lost gets it from the restored data, if they have it', async () => {
    const { cluster, client, changes } = await start(1);
    const server = cluster.server(1);
    server.faults.after = (method) => {
      if (method !== 'set') return;
      server.faults.after = undefined;
      cluster.history = second;
      cluster.parentHistory = first;
      server.cutConnections();
    };
    const { stat } = await client.set('/a', 'two');
    expect(stat.version).toBe(1);
    expect(cluster.tree.nodes.get('/a')?.version).toBe(1);
    expect(changes).toEqual(changed('restored'));
  });

  it('such a write stays open when the data were replaced, and is not made on the new ones', async () => {
    const { cluster, client, changes } = await start(3);
    for (const server of cluster.servers) {
      server.faults.after = (method) => {
        if (method !== 'set') return;
        cluster.history = second;
        for (const each of cluster.servers) {
          each.faults.after = undefined;
          each.cutConnections();
        }
      };
    }
    const writes = cluster.writeIds.length;
    expect(await failure(client.set('/a', 'two'))).toMatchObject({ code: 'OTHER_HISTORY', outcome: 'unknown' });
    expect(cluster.writeIds.length).toBe(writes + 1);
    expect(changes).toEqual(changed('replaced'));
    // What it has seen is no bound for what it reads.
    cluster.counter = 0;
    await client.get('/a', { consistency: 'local' });
    expect(cluster.reads.at(-1)).toMatchObject({ atLeast: cluster.zxid });
    expect(cluster.hellos.at(-1)?.history).toEqual(second);
  });

  it('a client refuses a cluster that has started empty, and follows its restore', async () => {
    const { cluster, client, changes } = await start(1, { discover: false });
    cluster.history = second;
    cluster.parentHistory = new Uint8Array(0);
    expect(await failure(client.cluster.members())).toMatchObject({ code: 'CLUSTER_REPLACED' });
    cluster.parentHistory = first;
    await client.cluster.members();
    expect(changes).toEqual(changed('restored'));
  });

  it('a read of what was there at a zxid is over with the data; others are answered from the new ones', async () => {
    const { cluster, client } = await start(1);
    const { stat } = await client.get('/a');
    cluster.history = second;
    const reads = [failure(client.get('/a', { atLeast: stat.mzxid })), client.get('/a')] as const;
    expect(await reads[0]).toMatchObject({ code: 'OTHER_HISTORY', outcome: 'rejected' });
    expect((await reads[1]).text()).toBe('one');
  });
});
