/** Waits that can never succeed: a holder that asks for its own lock again, and timeouts. */
import type { Client, Session } from '@zkl/client-sdk';
import { DoubleBarrier } from '@zkl/client-sdk/recipes/double-barrier';
import { Lock, type AcquireOptions } from '@zkl/client-sdk/recipes/lock';
import { MultiLock } from '@zkl/client-sdk/recipes/multi-lock';
import { Queue } from '@zkl/client-sdk/recipes/queue';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PATIENCE_MS } from '../support/until.js';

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
])('the timeout of %s names the path', async (name, wait) => {
  await new Lock(session, `/${name}`).acquire();
  const error = await wait(`/${name}`, { timeoutMs: 1 }).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(DOMException);
  expect(error).toMatchObject({ name: 'TimeoutError', message: `Timed out after 1 ms while waiting for /${name}` });
});
