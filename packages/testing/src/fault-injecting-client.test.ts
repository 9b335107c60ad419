import { withLock, type Client, type Held, type Session } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { startTestCluster } from './index.ts';
import { onSession } from './fault-injecting-client.ts';

const timeoutMs = 120_000;

/** Holds the lock until it is lost. */
function hold(client: Client): Promise<Held> {
  return new Promise((resolve, reject) => {
    const wait = (held: Held) => new Promise((end) => (held.signal.addEventListener('abort', end), resolve(held)));
    withLock(client, '/lock', wait).catch(reject);
  });
}

test('crash frees the locks of one client, which sends nothing more', { tags: 'slow' }, async () => {
  await using cluster = await startTestCluster({ servers: 1, timeoutMs });
  const [first, second] = [cluster.client({ timeoutMs }), cluster.client({ timeoutMs })];
  const held = await hold(first);
  const next = hold(second);

  await cluster.crash(first);

  expect(held.signal.aborted).toBe(true);
  expect((await next).token).toBeGreaterThan(held.token);
  await expect(first.put('/late', '')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
  await expect(cluster.crash({} as Client)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});

test('isolate cuts one client off until the network is healed', async () => {
  await using cluster = await startTestCluster({ servers: 1, timeoutMs });
  const [first, second] = [cluster.client({ timeoutMs }), cluster.client({ timeoutMs })];
  await first.get('/');

  cluster.isolate(first);
  const write = first.put('/late', 'x');

  await second.put('/other', '');
  await expect(second.get('/late')).rejects.toMatchObject({ code: 'NO_NODE' });
  cluster.heal();
  await write;
  expect((await second.get('/late')).text()).toBe('x');
});

test('withLock replaces an idle session that expired unnoticed, and the cluster closes the new one', async () => {
  await using cluster = await startTestCluster({ servers: 1, timeoutMs });
  const client = cluster.client({ timeoutMs, sessionTimeoutMs: timeoutMs, logger: false });
  const sessions: Session[] = [];
  onSession(client, (session) => sessions.push(session));
  await withLock(client, '/lock', () => undefined);

  cluster.isolate(client);
  await cluster.expireSession(sessions[0]!);
  const next = withLock(client, '/lock', () => 'ran');
  cluster.heal();

  expect(await next).toBe('ran');
  await cluster.close();
  expect(sessions.map(({ signal }) => signal.aborted)).toEqual([true, true]);
});
