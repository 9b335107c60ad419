import { createClient } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { CREATE_FLAGS, requests } from '@zkl/zookeeper/testing';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { openSession, startZklServer } from './harness.ts';

it("the inspector lists a ZooKeeper client's lock with its protocol and address, and ends its session", async () => {
  await using cleanup = new Cleanup();
  const { address } = await startZklServer(cleanup);
  const { client } = await openSession(cleanup, address, { timeoutMs: 4_000 });
  await client.call(requests.create('/mutex'));
  const name = '_c_0b5f6a3e-1c2d-4e5f-8a9b-0c1d2e3f4a5b-lock-';
  await client.call(requests.create(`/mutex/${name}`, '', { flags: CREATE_FLAGS.ephemeralSequential }));

  const inspector = new Inspector(cleanup.use(createClient({ endpoints: [address], timeoutMs: PATIENCE_MS })));
  const { locks } = await inspector.listLocks();
  const session = { client: { name: '', protocol: 'zookeeper', address: '127.0.0.1', connected: true } };
  expect(locks).toMatchObject([{ path: '/mutex', holders: [{ session }] }]);
  expect(await inspector.endSession(locks[0]!.holders[0]!.sessionId)).toBe(true);
  expect((await inspector.listLocks()).locks).toEqual([]);
});
