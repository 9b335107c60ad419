// Tests a cluster of three processes with small heaps, one client that goes far beyond every limit,
// and a second caller that takes and releases a lock all the while.
import { createClient, withLock, type Client } from '@zkl/client-sdk';
import { expect, it, vi } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { LARGE, LEAKS } from './leaks.ts';

const SESSIONS_MAX = 300;
/** One of each kind. `leaks.nightly.test.ts` has every protocol. */
const KINDS = ['direct streams', 'ZooKeeper watches', 'unread gRPC streams', 'unread direct responses'];

/** Makes `count` calls, `width` at a time. Resolves with how many failed. */
async function repeat(count: number, width: number, call: () => Promise<unknown>): Promise<number> {
  let [started, failed] = [0, 0];
  const loop = async (): Promise<void> => {
    while (started++ < count) await call().catch(() => (failed += 1));
  };
  await Promise.all(Array.from({ length: width }, loop));
  return failed;
}

/** Takes and releases a lock until `work` is done, and 20 times at least. Returns the p99 in ms. */
async function lockDuring(client: Client, work: Promise<unknown>): Promise<number> {
  const progress = { isDone: false };
  const onDone = (): boolean => (progress.isDone = true);
  work.then(onDone, onDone);
  const durationsMs: number[] = [];
  while (!progress.isDone || durationsMs.length < 20) {
    const startedMs = performance.now();
    await withLock(client, '/top/apple/lock', () => undefined);
    durationsMs.push(performance.now() - startedMs);
  }
  await work;
  return Math.round(durationsMs.sort((a, b) => a - b)[Math.floor(0.99 * durationsMs.length)]!);
}

it(
  "one client ends no server, causes no election, and fails no other caller's lock",
  { timeout: 900_000 },
  async () => {
    await using cleanup = new Cleanup();
    vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=128');
    cleanup.add(() => void vi.unstubAllEnvs());
    const cluster = await ProcessCluster.of(cleanup, 3);
    const policy = await fileWith(cleanup, `${POLICY}  - { to: anyone, path: /zookeeper, allow: [zookeeper] }\n`);
    const flags = [
      ...['--auth-policy-file', policy, '--peer-secret', 'the secret of this cluster', '--zookeeper-enabled', 'true'],
      ...['--limits-sessions-max', `${SESSIONS_MAX}`, '--log-format', 'json'],
      // A busy test machine pauses processes for longer than the default.
      ...['--timing-election-timeout-ms', '3000'],
    ];
    const servers = [1, 2, 3].map((id) => cluster.start(id, ...flags));
    await Promise.all(servers.map((server) => server.event('serving')));
    const endpoints = Object.values(cluster.members);
    const [ops, app, other] = ['ops', 'app', 'other'].map((name) => clientOf(name)) as [Client, Client, Client];
    function clientOf(name: string): Client {
      return cleanup.use(createClient({ endpoints, credentials: { token: tokenOf(name) }, timeoutMs: PATIENCE_MS }));
    }
    const { zxid: before } = await ops.put(LARGE, Buffer.alloc(1_000_000));
    await ops.put('/top/apple', '');
    const leader = endpoints[(await cluster.untilLeader()) - 1]!;

    const p99 = new Map([
      [
        'quiet',
        await lockDuring(
          other,
          repeat(200, 1, () => app.exists('/top/app')),
        ),
      ],
    ]);
    const retries = repeat(20_000, 2_000, () => app.create(LARGE, ''));
    p99.set('retries', await lockDuring(other, retries));
    const reads = repeat(400, 200, () => app.get(LARGE));
    p99.set('large reads', await lockDuring(other, reads));
    for (const [name, , leak] of LEAKS.filter(([kind]) => KINDS.includes(kind))) {
      await using leaked = new Cleanup();
      p99.set(name, await lockDuring(other, leak(leaked, Number(leader.split(':').at(-1)))));
      // A new client needs a connection, a stream and a session of its own.
      await using late = clientOf('other');
      await withLock(late, '/top/apple/lock', () => undefined);
    }
    const sessions = repeat(5 * SESSIONS_MAX, 50, () => app.session({ timeoutMs: 120_000 }));
    p99.set('sessions', await lockDuring(other, sessions));
    await withLock(clientOf('other'), '/top/apple/lock', () => undefined);
    process.stdout.write(
      `p99 of a lock and its release: ${[...p99].map(([name, ms]) => `${name} ${ms} ms`).join(', ')}\n`,
    );

    expect([await retries, await reads]).toEqual([20_000, 0]);
    expect(await sessions).toBeGreaterThan(3 * SESSIONS_MAX);
    expect(servers.map(({ child }) => child.exitCode ?? child.signalCode)).toEqual([null, null, null]);
    // The upper half of a zxid is the epoch, which every election raises.
    expect((await ops.put('/top/apple', '')).zxid >> 32n).toBe(before >> 32n);
  },
);
