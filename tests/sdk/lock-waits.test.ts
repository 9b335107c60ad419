/** Waits that can never succeed: a holder that asks for its own lock again, and timeouts. */
import type { Client, Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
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
