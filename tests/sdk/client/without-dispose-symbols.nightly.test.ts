import { expect, onTestFinished, test, vi } from 'vitest';

test('the recipes work without Symbol.dispose and Symbol.asyncDispose, as in some browsers', async () => {
  const real = Symbol;
  const members = Object.entries(Object.getOwnPropertyDescriptors(real)).filter(([name]) => !/dispose/i.test(name));
  const without = Object.defineProperties((name?: string) => real(name), Object.fromEntries(members));
  vi.stubGlobal('Symbol', without);
  vi.resetModules();
  onTestFinished(() => void vi.unstubAllGlobals().resetModules());
  const { runOnce, withLock, withPartitions } = await import('@zkl/client-sdk');
  const { PersistentEphemeral } = await import('@zkl/client-sdk/recipes/persistent-ephemeral');
  const { startTestCluster } = await import('@zkl/testing');
  const cluster = await startTestCluster({ servers: 1 });
  onTestFinished(() => cluster.close());
  const client = cluster.client();

  expect((await withLock(client, '/lock', ({ signal }) => signal)).aborted).toBe(true);
  expect(await runOnce(client, 'job', 1, () => 'done', { keepMs: 86_400_000 })).toEqual({ ran: true, value: 'done' });

  const [stop, owned] = [new AbortController(), [] as number[]];
  await withPartitions(client, '/orders', 1, ({ partition }) => (owned.push(partition), stop.abort()), {
    signal: stop.signal,
  });
  expect(owned).toEqual([0]);

  const entry = new PersistentEphemeral(client, '/entry', 'here');
  await entry.ready;
  expect((await client.get('/entry')).text()).toBe('here');
  await entry.close();
});
