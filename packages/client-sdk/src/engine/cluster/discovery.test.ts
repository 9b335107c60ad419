// @module-tag stepped-clock
import { Outcome } from '@zkl/protocol';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Caller } from '../caller.ts';
import { createClient, type Client, type ClientOptions } from '../../index.ts';
import { refusal, TestCluster, type TestMemberList } from '../../testing/test-cluster.ts';

let cluster: TestCluster;
const clients: Client[] = [];

beforeEach(async () => {
  cluster = await TestCluster.start(3);
  cluster.list = listOf(0n, 1);
});

afterEach(async () => {
  for (const client of clients.splice(0)) await client.close();
  await cluster[Symbol.asyncDispose]();
});

/** Creates a client that is given only the address of server 1. */
function open(options: Partial<ClientOptions> = {}): Client {
  const client = createClient({ endpoints: [cluster.server(1).address], stream: false, ...options });
  clients.push(client);
  return client;
}

function listOf(zxid: bigint, ...ids: number[]): TestMemberList {
  return { zxid, members: Object.fromEntries(ids.map((id) => [id, cluster.server(id).address])) };
}

/** Waits until the client knows these servers, without making it send a request. */
async function untilKnown(client: Client, ...ids: number[]): Promise<void> {
  const { router } = (client as unknown as { caller: Caller }).caller.clusterAccess;
  const known = () => router.endpoints.flatMap(({ serverId }) => serverId ?? []);
  await vi.waitFor(() => expect(known()).toEqual(ids), { timeout: 20_000, interval: 5 });
}

describe('a client of a cluster whose members change', () => {
  it('learns of new members without an election, from a single reply', { tags: 'slow' }, async () => {
    const client = open();
    await client.register.write('a');
    await untilKnown(client, 1);
    cluster.list = listOf(5n, 1, 2);
    // This reply arrives within the pause after the first request for the members.
    await client.register.write('b');
    await untilKnown(client, 1, 2);
    await cluster.server(1).stop();
    expect((await client.register.read()).serverId).toBe(2);
  });

  it('fetches the members some time after an election, even without another reply', async () => {
    const client = open();
    await client.cluster.statusAll();
    await vi.advanceTimersByTimeAsync(1_000);
    let requests = 0;
    cluster.server(1).faults.before = (method) => void (requests += Number(method === 'listMembers'));
    // A restart with other `--members` does not change the zxid of the list.
    cluster.list = listOf(0n, 1, 2);
    cluster.epoch += 1;
    await client.register.write('a');
    await client.register.write('b');
    expect(requests).toBe(0);
    await vi.advanceTimersByTimeAsync(2_000);
    await untilKnown(client, 1, 2);
    expect(requests).toBe(1);
  });

  it('fetches the members of a new cluster UUID, even if the epoch is the same', async () => {
    cluster.history = new Uint8Array(16).fill(1);
    const client = open();
    await client.register.read();
    await client.cluster.statusAll();
    await vi.advanceTimersByTimeAsync(1_000);
    cluster.parentHistory = cluster.history;
    cluster.history = new Uint8Array(16).fill(2);
    cluster.list = listOf(0n, 1, 2);
    await vi.waitFor(() => client.register.read(), { timeout: 20_000 });
    await untilKnown(client, 1, 2);
  });

  it.each(['frozen', 'stopped'])(
    'learns of new members while it is idle and its server is %s',
    { tags: 'slow' },
    async (fault) => {
      cluster.list = listOf(1n, 1, 2);
      const client = open();
      await client.register.read();
      await untilKnown(client, 1, 2);
      if (fault === 'stopped') await cluster.server(1).stop();
      else cluster.server(1).faults.before = () => new Promise(() => undefined);
      cluster.list = listOf(5n, 1, 2, 3);
      // Skip only to shortly before the poll, whose requests would time out during a jump.
      await vi.advanceTimersByTimeAsync(7_000);
      await untilKnown(client, 1, 2, 3);
    },
  );

  it('does not switch to a new cluster UUID while it is idle', async () => {
    cluster.history = new Uint8Array(16).fill(1);
    const client = open();
    await client.cluster.statusAll();
    await client.register.read();
    const onHistory = vi.fn<() => void>();
    client.onHistory(onHistory);
    cluster.history = new Uint8Array(16).fill(2);
    const server = cluster.server(1);
    const before = server.requests;
    while (server.requests < before + 3) await vi.advanceTimersByTimeAsync(100);
    expect(onHistory).not.toHaveBeenCalled();
  });

  it('repeats a request for the members that failed', { tags: 'slow' }, async () => {
    const client = open();
    await client.cluster.statusAll();
    let failures = 2;
    cluster.server(1).faults.before = (method) => {
      if (method === 'listMembers' && failures-- > 0) throw refusal('NOT_SYNCED', { retryable: true });
    };
    cluster.list = listOf(5n, 1, 2);
    await client.register.write('b');
    await untilKnown(client, 1, 2);
  });

  it('finds the cluster through a removed server that refuses its first call', async () => {
    cluster.list = listOf(5n, 2, 3);
    cluster.server(1).faults.before = (method) => {
      if (method !== 'listMembers') throw refusal('NOT_SYNCED', { retryable: true });
    };
    expect((await open().register.read()).serverId).not.toBe(1);
  });

  it('ignores the older member list of a removed server', async () => {
    cluster.list = listOf(9n, 2, 3);
    const client = open();
    await client.cluster.statusAll();
    cluster.server(1).list = listOf(5n, 1);
    const reports = await client.cluster.statusAll();
    expect(reports.map(({ serverId }) => serverId)).toEqual([1, 2, 3]);
  });

  it('finds a server that has moved away from a configured address', async () => {
    cluster.list = { zxid: 0n, members: { 2: cluster.server(1).address, 3: cluster.server(3).address } };
    const client = open({ endpoints: [cluster.server(1).address, cluster.server(3).address] });
    await cluster.server(1).stop();
    await client.cluster.statusAll();
    cluster.list = listOf(5n, 2, 3);
    await client.cluster.statusAll();
    expect(await client.cluster.status({ serverId: 2 })).toMatchObject({ address: cluster.server(2).address });
  });

  it('accepts a new server id at a known address', async () => {
    cluster.list = { zxid: 0n, members: { 1: cluster.server(1).address, 7: cluster.server(2).address } };
    const client = open();
    await client.register.read();
    await untilKnown(client, 1, 7);
    cluster.list = listOf(5n, 1, 2);
    await client.register.read();
    await untilKnown(client, 1, 2);
  });

  it('completes a write that is in flight on a server when that is removed', async () => {
    cluster.list = listOf(1n, 1, 2);
    cluster.leaderId = 2;
    const client = open({ attemptTimeoutMs: 600_000 });
    await vi.waitFor(async () => expect((await client.register.read()).serverId).toBe(2), { timeout: 20_000 });
    cluster.server(2).faults.after = () => new Promise(() => undefined);
    const written = client.register.write('a', { timeoutMs: 20_000 });
    await vi.waitFor(() => expect(cluster.writeIds).toHaveLength(1), { timeout: 20_000 });
    cluster.list = listOf(2n, 1);
    cluster.leaderId = 1;
    await client.cluster.members({ serverId: 1 });
    await written;
    expect(cluster.counter).toBe(1);
  });
});

describe('calls that change the members', () => {
  /** Fails the first attempt of a call, and returns the number of attempts so far. */
  function failOnce(call: string, outcome: Outcome): () => number {
    let attempts = 0;
    cluster.server(1).faults.before = (method) => {
      if (method === call && ++attempts === 1) throw refusal('OUTCOME_UNKNOWN', { outcome, retryable: true });
    };
    return () => attempts;
  }

  it('repeat a removal, and a transfer to a named server', async () => {
    const removals = failOnce('removeMembers', Outcome.UNKNOWN);
    await open().cluster.removeMembers([2, 3]);
    const transfers = failOnce('transferLeadership', Outcome.UNKNOWN);
    expect([await open().cluster.transferLeadership(2), removals(), transfers()]).toEqual([2, 2, 2]);
  });

  it('repeat a transfer to any server only if it had no effect', async () => {
    const attempts = failOnce('transferLeadership', Outcome.UNKNOWN);
    await expect(open().cluster.transferLeadership()).rejects.toMatchObject({ outcome: 'unknown' });
    expect(attempts()).toBe(1);
    failOnce('transferLeadership', Outcome.REJECTED);
    expect(await open().cluster.transferLeadership()).toBe(2);
  });

  it('report an unknown outcome after a timeout, unless no server was reached', { tags: 'slow' }, async () => {
    cluster.server(1).faults.after = () => new Promise(() => undefined);
    const remove = () => open().cluster.removeMembers([2], { timeoutMs: 300 });
    await expect(remove()).rejects.toMatchObject({ outcome: 'unknown' });
    await cluster.server(1).stop();
    await expect(remove()).rejects.toMatchObject({ code: 'CONNECTION_LOSS', outcome: 'rejected' });
  });

  it('reject invalid server ids without a request', async () => {
    const { cluster: api } = open();
    const calls = [api.removeMembers(2 as never), api.removeMembers([1.5]), api.transferLeadership(0)];
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' })));
    expect(cluster.server(1).requests).toBe(0);
  });
});
