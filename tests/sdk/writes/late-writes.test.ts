import { acquireLease, createClient, Lock, releaseLease, withLock, type Client } from '@zkl/client-sdk';
import { afterAll, describe, expect, it } from 'vitest';
import { abandonHandles, Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { startLateWriter } from '../../support/late-write.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { baseUrl } = await startServer(cleanup);
const other = cleanup.use(createClient({ endpoints: [baseUrl] }));

async function start(options = {}) {
  const { path } = await other.create('/value-', 'first', { sequential: true });
  const writer = await startLateWriter(cleanup, new URL(baseUrl).host, options);
  const valueAfterDelivery = async () => {
    await writer.deliver();
    return (await other.get(path)).text();
  };
  return { ...writer, path, valueAfterDelivery };
}

describe('a write that was given up', () => {
  it('still takes effect if nothing follows it', async () => {
    const { client, giveUp, path, valueAfterDelivery } = await start();
    await giveUp(client, path);
    expect(await valueAfterDelivery()).not.toBe('first');
  });

  it.each([
    { stream: true, isFirst: true },
    { stream: true, isFirst: false },
    { stream: false, isFirst: true },
    { stream: false, isFirst: false },
  ])('does not overwrite the next write: %o', async ({ stream, isFirst }) => {
    const { client, giveUp, path, valueAfterDelivery } = await start({ stream });
    if (!isFirst) await client.set(path, 'earlier');
    await giveUp(client, path);
    await client.set(path, 'next');
    expect(await valueAfterDelivery()).toBe('next');
  });

  const holders: Record<string, (client: Client, lock: string, work: () => Promise<unknown>) => Promise<unknown>> = {
    withLock: (client, lock, work) => withLock(client, lock, work),
    async 'a handle'(client, lock, work) {
      await using _ = await new Lock(await client.session(), lock).acquire();
      await work();
    },
    async 'a lease'(client, lock, work) {
      const result = await acquireLease(client, lock, { ttlMs: 60_000 });
      await work();
      if (result.acquired) await releaseLease(client, result.lease);
    },
    async 'close()'(client, lock, work) {
      await new Lock(await client.session(), lock).acquire();
      await work();
      // The close of the session then frees the lock.
      abandonHandles(client);
      await client.close();
    },
  };

  it.each(Object.entries(holders))("does not overwrite the next holder's write after %s", async (_, hold) => {
    const { client, giveUp, path, valueAfterDelivery } = await start();
    await hold(client, `${path}-lock`, async () => {
      await giveUp(client, path);
      // The reply comes on a new connection, and says nothing about the write.
      await client.get(path);
    });
    await withLock(other, `${path}-lock`, () => other.set(path, 'next holder'));
    expect(await valueAfterDelivery()).toBe('next holder');
  });
});
