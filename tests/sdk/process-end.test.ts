import { createClient, type Client } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cluster } from '../support/cluster.js';
import { until } from '../support/until.js';
import { CutProxy } from './cut-proxy.js';
import { startProgram } from './start-program.js';
import { monotonicMs } from './support.js';

/** Nothing here may wait for it. */
const TIMEOUT_MS = 60_000;
/** What takes milliseconds takes this at most on a busy machine. */
const SOON_MS = 10_000;

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3);
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a session that ends with its connection', () => {
  it.each([
    { role: 'leader', way: 'ends-with-connection' },
    { role: 'follower', way: 'ends-with-connection' },
    { role: 'leader', way: 'with-lock' },
  ])('gives its lock free when its process is killed: at the $role, $way', async ({ role, way }) => {
    const path = `/killed-${role}-${way}`;
    const leaderId = await cluster.untilLeader();
    const endpoint = cluster.endpoints[role === 'leader' ? leaderId - 1 : leaderId % 3]!;
    await using holder = startProgram('lock-holder.ts', [endpoint, path, '/guarded', String(TIMEOUT_MS), way]);
    const { token } = await holder.line('held');
    const next = new Lock(await client.session(), path).acquire();
    await until(async () => (await client.exists(path))?.numChildren === 2);
    const killedAtMs = monotonicMs();
    holder.signal('SIGKILL');
    const held = await next;
    expect(monotonicMs() - killedAtMs).toBeLessThan(SOON_MS);
    expect(held.token).toBeGreaterThan(BigInt(String(token)));
    await held.release();
  });

  it('ends when its connection is cut, and its client hears of it', async () => {
    await using proxy = await CutProxy.start(cluster.endpoints[0]!);
    await using far = createClient({ endpoints: [proxy.address], discover: false });
    const session = await far.session({ timeoutMs: TIMEOUT_MS, endsWithConnection: true });
    await session.create('/cut', '', { mode: 'ephemeral' });
    const cutAtMs = monotonicMs();
    proxy.cut();
    await until(() => session.signal.aborted);
    await until(async () => (await client.exists('/cut')) === undefined);
    expect(monotonicMs() - cutAtMs).toBeLessThan(SOON_MS);
  });

  it('is given up by a client that finds no server, long before its timeout', async () => {
    const proxy = await CutProxy.start(cluster.endpoints[0]!);
    await using far = createClient({ endpoints: [proxy.address], discover: false });
    const session = await far.session({ timeoutMs: TIMEOUT_MS, endsWithConnection: true });
    const goneAtMs = monotonicMs();
    await proxy[Symbol.asyncDispose]();
    await until(() => session.signal.aborted);
    expect(monotonicMs() - goneAtMs).toBeLessThan(SOON_MS);
  });

  it('goes on when a client leaves a server by itself, and when the leader dies', async () => {
    await using own = await Cluster.start(3);
    const leaderId = await own.untilLeader();
    const others = own.endpoints.filter((_, index) => index !== leaderId - 1);
    // It begins at a follower, learns who leads, and goes there.
    await using near = createClient({ endpoints: others });
    const session = await near.session({ timeoutMs: TIMEOUT_MS, endsWithConnection: true });
    await session.create('/near', '', { mode: 'ephemeral' });
    await own.kill([leaderId]);
    await own.untilLeader();
    await session.set('/near', 'still here');
    expect(session.signal.aborted).toBe(false);
  });
});
