import { connect } from 'node:net';
import { createClient as createRpcClient } from '@connectrpc/connect';
import { BackupService } from '@zkl/protocol';
import { createClient } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startGuarded, STREAM_WAYS, transportOf } from '../auth/support.ts';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { scrape, sumOf } from './support.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let ids: { leader: number; follower: number };
beforeAll(async () => {
  // A long election timeout, because after an election operations are resent and counted twice.
  cluster = await startCluster(cleanup, 3, { timing: { electionTimeoutMs: 2_000 } });
  const leader = (await cluster.leader()).status().serverId;
  ids = { leader, follower: (leader % 3) + 1 };
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const valueOf = async (id: number, name: string, labels?: string) => sumOf(await scrape(cluster.url(id)), name, labels);
const portOf = (id: number): number => cluster.servers.get(id)!.address.port;
const SET = { command: { kind: 'set', path: '/none', data: null, expectedVersion: -1 } } as const;
const GET = { kind: 'read', query: { kind: 'get', path: '/' }, linearizable: false } as const;

/** The operations that the metrics count during `work`, by kind and code. */
async function counted(read: () => Promise<string>, work: () => Promise<unknown>): Promise<Record<string, number>> {
  const before = await read();
  await work();
  const samples = [...(await read()).matchAll(/^zkl_operations_total\{(kind="(\w+)",code="(\w+)").* (\d+)$/gm)];
  const growth = samples.map(
    ([, labels, kind, code, count]) =>
      [`${kind} ${code}`, Number(count) - sumOf(before, 'zkl_operations_total', labels)] as const,
  );
  return Object.fromEntries(growth.filter(([, count]) => count !== 0));
}

describe.each(['leader', 'follower'] as const)('operations on the %s', (role) => {
  const read = () => scrape(cluster.url(ids[role]));

  it.each([
    ['a stream', createClient, true],
    ['requests', createClient, false],
    ['fetch', createWebClient, false],
  ])("the SDK's operations over %s are counted by kind and code", async (_, create, stream) => {
    await using client = create({
      endpoints: [cluster.url(ids[role])],
      discover: false,
      stream,
      attemptTimeoutMs: 60_000,
    });
    const work = async (): Promise<void> => {
      await Promise.allSettled([client.create('/a'), client.create('/a'), client.set('/a', 'x')]);
      await Promise.allSettled([client.get('/none'), client.get('/a'), client.set('/a', 'x', { version: 7 })]);
      await client.delete('/a');
    };
    expect(await counted(read, work)).toEqual({
      'create OK': 1,
      'create NODE_EXISTS': 1,
      'set OK': 1,
      'set BAD_VERSION': 1,
      'get OK': 1,
      'get NO_NODE': 1,
      'delete OK': 1,
    });
  });

  it.each(STREAM_WAYS)('operations over %s are counted even if the client leaves before the response', async (way) => {
    const work = async (): Promise<void> => {
      const stream = await StreamClient.open(transportOf(cleanup, portOf(ids[role]), way));
      stream.write(SET, { command: { kind: 'reap', nodes: [] } });
      stream.operate({ kind: 'sync' }, { kind: 'cancelWatch', id: 9 }, { ...GET, atLeast: { epoch: 999, counter: 1 } });
      await stream.nextReplies(4);
      stream.kill();
      await until('the end of the stream', async () => (await valueOf(ids[role], 'zkl_streams')) === 0);
    };
    expect(await counted(read, work)).toEqual({
      'set NO_NODE': 1,
      'other BAD_ARGUMENTS': 1,
      'sync OK': 1,
      'cancelWatch NO_WATCHER': 1,
      'get CANCELLED': 1,
    });
  });
});

describe('the metrics of a server', () => {
  it('the metrics count operations that the policy refuses', async () => {
    const { as, metrics } = await startGuarded(cleanup);
    const stream = await StreamClient.open(as('app'));
    const work = (): Promise<unknown> => {
      stream.write(SET);
      stream.operate(GET);
      return stream.nextReplies(2);
    };
    expect(await counted(metrics, work)).toEqual({ 'set NO_AUTH': 1, 'get NO_AUTH': 1 });
  });

  it('the latency metrics sample one operation in 16, commits on the leader, and log syncs on every server', async () => {
    await using client = createClient({ endpoints: [cluster.url(ids.follower)], discover: false });
    const commits = await valueOf(ids.leader, 'zkl_commit_seconds_count');
    const startedMs = performance.now();
    for (let round = 0; round < 10; round++)
      await Promise.all(Array.from({ length: 160 }, () => client.register.write('x')));
    const timed = await valueOf(ids.follower, 'zkl_operation_duration_seconds_count', 'registerWrite');
    const seconds = await valueOf(ids.follower, 'zkl_operation_duration_seconds_sum', 'registerWrite');
    expect(timed).toBeCloseTo(100, -1);
    expect(seconds).toBeGreaterThan(0);
    expect(seconds / timed).toBeLessThan((performance.now() - startedMs) / 1000);
    expect(await valueOf(ids.leader, 'zkl_commit_seconds_count')).toBeGreaterThanOrEqual(commits + 10);
    expect(await valueOf(ids.follower, 'zkl_commit_seconds_count')).toBe(0);
    for (const id of [1, 2, 3]) expect(await valueOf(id, 'zkl_log_sync_seconds_sum')).toBeGreaterThan(0);
  });

  it('the metrics report disk space, the feature level and refused connections', async () => {
    const free = await valueOf(1, 'zkl_disk_free_bytes');
    expect(free).toBeGreaterThan(0);
    expect(await valueOf(1, 'zkl_disk_size_bytes')).toBeGreaterThan(free);
    await until('level 8', async () => (await valueOf(1, 'zkl_level')) === 8);
    const socket = connect(portOf(1), '127.0.0.1').end('no protocol of this port\n');
    cleanup.add(() => socket.destroy());
    await until(
      'the refusal',
      async () => (await valueOf(1, 'zkl_connections_refused_total', 'unknown-protocol')) === 1,
    );
  });

  it('the metrics count ReadLog calls, which the alert for continuous backups uses', async () => {
    await createRpcClient(BackupService, transportOf(cleanup, portOf(1), 'frames')).readLog({});
    expect(await valueOf(1, 'zkl_requests_total', 'method="ReadLog",code="OK"')).toBe(1);
  });

  it("the leader's metrics report how many servers count towards the quorum", async () => {
    const untilCounting = (count: number) =>
      until(`${count} servers`, async () => (await valueOf(ids.leader, 'zkl_members_counting')) === count);
    await untilCounting(3);
    expect(await valueOf(ids.follower, 'zkl_members_counting')).toBe(0);
    await cluster.servers.get(ids.follower)!.stop({ graceful: false });
    await untilCounting(2);
    expect(await valueOf(ids.leader, 'zkl_members')).toBe(3);
    await cluster.start(ids.follower);
    await untilCounting(3);
  });
});
