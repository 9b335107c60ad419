/**
 * Tests of lock waits that can never succeed: a holder that requests its own lock again, and
 * timeouts.
 */
import type { Client, Session } from '@zkl/client-sdk';
import { DoubleBarrier } from '@zkl/client-sdk/recipes/double-barrier';
import { Lock, type AcquireOptions } from '@zkl/client-sdk/recipes/lock';
import { MultiLock } from '@zkl/client-sdk/recipes/multi-lock';
import { Queue } from '@zkl/client-sdk/recipes/queue';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PATIENCE_MS } from '../../support/until.ts';

let cluster: TestCluster;
let client: Client;
let session: Session;
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 1, timeoutMs: PATIENCE_MS });
  client = cluster.client({ timeoutMs: PATIENCE_MS });
  session = await client.session({ timeoutMs: PATIENCE_MS });
});
afterAll(() => cluster[Symbol.asyncDispose]());

it('a re-entrant lock that tryAcquire took can be acquired again', async () => {
  const lock = new Lock(session, '/tried', { reentrant: true });
  const first = await lock.tryAcquire();
  const second = await lock.tryAcquire();
  expect(second?.token).toBe(first!.token);
  const third = await lock.acquire();
  await Promise.all([first!.release(), second!.release()]);
  expect(await new Lock(session, '/tried').tryAcquire()).toBeUndefined();
  await third.release();
  expect(await new Lock(session, '/tried').tryAcquire()).toBeDefined();
});

it.each<[string, (path: string, options: AcquireOptions) => Promise<unknown>]>([
  ['Lock', (path, options) => new Lock(session, path).acquire(options)],
  ['withLock', (path, options) => withLock(client, path, () => undefined, options)],
  ['MultiLock', (path, options) => new MultiLock(session, [path]).acquire(options)],
  ['Queue', (path, options) => new Queue(session, path).take(options)],
  ['DoubleBarrier', (path, options) => new DoubleBarrier(session, path, 2).enter(options)],
])('the timeout error of %s names the path', async (name, wait) => {
  await new Lock(session, `/${name}`).acquire();
  const error = await wait(`/${name}`, { timeoutMs: 1 }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(DOMException);
  // On a busy machine, the message goes on to say that a request was late.
  const message = new RegExp(`^Timed out after 1 ms while waiting for /${name}(?:$|, because )`);
  expect(error).toMatchObject({ name: 'TimeoutError', message: expect.stringMatching(message) as string });
});

describe('withLock inside withLock', () => {
  const work = (): string => 'ran';

  it('a nested withLock on the same path fails immediately, even with another lock in between', async () => {
    const nested = withLock(client, '/outer', () =>
      withLock(client, '/between', () => withLock(client, '/outer', work)),
    );
    await expect(nested).rejects.toMatchObject({
      code: 'BAD_ARGUMENTS',
      path: '/outer',
      message: expect.stringContaining('would wait for itself') as string,
    });
    expect(await withLock(client, '/outer', work)).toBe('ran');
  });

  it('a nested withLock waits if it has a timeout, uses another client, or starts after the release', async () => {
    let onReleased!: () => void;
    const released = new Promise<void>((resolve) => (onReleased = resolve));
    // The enclosing lock keeps the async context enabled after the inner one is released.
    await withLock(client, '/enclosing', async () => {
      const later = await withLock(client, '/again', async () => {
        await expect(withLock(client, '/again', work, { timeoutMs: 1 })).rejects.toMatchObject({
          name: 'TimeoutError',
        });
        return [
          withLock(client, '/again', work, { timeoutMs: Infinity }),
          withLock(cluster.client(), '/again', work),
          released.then(() => withLock(client, '/again', work)),
        ];
      });
      onReleased();
      expect(await Promise.all(later)).toEqual(['ran', 'ran', 'ran']);
    });
  });
});
