import { createClient, type Client } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { abandonHandles } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';
import { startProgram } from '../start-program.ts';

/** The timeout of every session here. It is longer than any wait, so no test can pass by expiry. */
const TIMEOUT_MS = 2 * PATIENCE_MS;

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3, { timing: { minSessionTimeoutMs: TIMEOUT_MS } });
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  abandonHandles(client);
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a session with endsWithConnection', () => {
  it.each([
    { role: 'leader', way: 'ends-with-connection' },
    { role: 'follower', way: 'ends-with-connection' },
    { role: 'leader', way: 'with-lock' },
  ])(
    'a session that ends with its connection releases its lock when its process is killed: $role, $way',
    async ({ role, way }) => {
      const path = `/killed-${role}-${way}`;
      const leaderId = await cluster.untilLeader();
      const endpoint = cluster.endpoints[role === 'leader' ? leaderId - 1 : leaderId % 3]!;
      await using holder = await startProgram('lock-holder.ts', [endpoint, path, '/guarded', String(TIMEOUT_MS), way]);
      const { token } = await holder.line('held');
      const next = new Lock(await client.session(), path).acquire();
      await until(async () => (await client.exists(path))?.numChildren === 2);
      holder.signal('SIGKILL');
      const held = await eventually('the lock', next);
      expect(held.token).toBeGreaterThan(BigInt(String(token)));
      await held.release();
    },
  );

  it('a session with endsWithConnection ends when its connection is cut, and its client is notified', async () => {
    await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
    await using far = createClient({ endpoints: [proxy.address], discover: false });
    const session = await far.session({ timeoutMs: TIMEOUT_MS, endsWithConnection: true });
    await session.create('/cut', '', { mode: 'ephemeral' });
    proxy.cut();
    await until(() => session.signal.aborted);
    await until(async () => (await client.exists('/cut')) === undefined);
  });

  it('a client that reaches no server ends a session with endsWithConnection long before its timeout', async () => {
    const proxy = await TcpProxy.start(cluster.endpoints[0]!);
    await using far = createClient({ endpoints: [proxy.address], discover: false });
    const session = await far.session({ timeoutMs: TIMEOUT_MS, endsWithConnection: true });
    await proxy[Symbol.asyncDispose]();
    await until(() => session.signal.aborted);
  });

  it('a session with endsWithConnection survives a voluntary change of server and the death of the leader', async () => {
    await using own = await Cluster.start(3);
    const leaderId = await own.untilLeader();
    const others = own.endpoints.filter((_, index) => index !== leaderId - 1);
    // The client connects to a follower, discovers the leader, and moves there.
    await using near = createClient({ endpoints: others });
    const session = await near.session({ timeoutMs: TIMEOUT_MS, endsWithConnection: true });
    await session.create('/near', '', { mode: 'ephemeral' });
    await own.kill([leaderId]);
    await own.untilLeader();
    await session.set('/near', 'still here');
    expect(session.signal.aborted).toBe(false);
  });
});
