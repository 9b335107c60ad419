import { connect, type Socket } from 'node:net';
import {
  acquireLease,
  Barrier,
  createClient,
  enqueue,
  fencedSet,
  jsonCodec,
  Lock,
  Queue,
  releaseLease,
  withLock,
  type Client,
} from '@zkl/client-sdk';
import { afterAll, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { NEVER_MS, PATIENCE_MS } from '../../support/until.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { baseUrl } = await startServer(cleanup);
const OPTIONS = { endpoints: [baseUrl], attemptTimeoutMs: NEVER_MS, sessionTimeoutMs: PATIENCE_MS };
const client = cleanup.use(createClient(OPTIONS));
await client.put('/count', '0');

function increment(via: Client): Promise<unknown> {
  return via.node('/count', jsonCodec<number>()).update((count) => count + 1);
}

it('tryAcquire does not overtake the release before it', async () => {
  const lock = new Lock(await client.session(), '/again');
  const held = await lock.acquire();
  const [, , again] = await Promise.all([increment(client), held.release(), lock.tryAcquire()]);
  expect(again).toBeDefined();
});

it('raising a barrier waits for an earlier lift, and for nothing else', async () => {
  const barrier = new Barrier(client, '/barrier');
  const [, , stat] = await Promise.all([increment(client), barrier.raise(), client.exists('/barrier')]);
  expect(stat).toBeDefined();
  const [, , isRaised] = await Promise.all([increment(client), barrier.lift(), barrier.raise()]);
  expect(isRaised).toBe(true);
});

it('an item has the bytes that its buffer had at the call', async () => {
  const queue = new Queue(await client.session(), '/bytes');
  const buffer = Buffer.from([1]);
  const writing = Promise.all([increment(client), queue.put(buffer)]);
  buffer.fill(2);
  await writing;
  expect((await queue.take()).data?.[0]).toBe(1);
});

it('a client without sessions stores a waiting item before it closes', async () => {
  const closing = createClient(OPTIONS);
  await enqueue(closing, '/last', 'first');
  await Promise.all([increment(closing), enqueue(closing, '/last', 'second'), closing.close()]);
  expect(await client.exists('/last/items')).toMatchObject({ numChildren: 2 });
});

it('close ends, but keeps a lease whose release waits for a blocked write', { tags: 'slow' }, async () => {
  const sockets: Socket[] = [];
  const closing = createClient({
    ...OPTIONS,
    drainTimeoutMs: 20,
    logger: { ...console, warn: () => undefined },
    connect: ({ host, port }) => sockets[sockets.push(connect(port, host)) - 1]!,
  });
  await closing.exists('/');
  const result = await acquireLease(closing, '/lease', { ttlMs: 30_000 });
  if (!result.acquired) throw new Error('The lease is taken');
  sockets[0]!.pause();
  await Promise.allSettled([closing.put('/blocked', ''), releaseLease(closing, result.lease), closing.close()]);
  expect(await acquireLease(client, '/lease', { ttlMs: 30_000 })).toMatchObject({ acquired: false });
});

it('a release inside an update does not wait for the updates behind that one', async () => {
  const held = await new Lock(await client.session({ timeoutMs: PATIENCE_MS }), '/inner').acquire();
  const node = client.node('/nested', jsonCodec<string>());
  await node.put('');
  await Promise.all([node.update((text) => held.release().then(() => `${text}a`)), node.update((text) => `${text}b`)]);
  expect((await node.get()).value).toBe('ab');
});

it('a release waits for a fencedSet through a wrapper', async () => {
  const wrapper = new Proxy({} as Client, {
    get: (_, name) => (typeof name === 'string' ? client[name as 'get'].bind(client) : undefined),
  });
  await client.put('/fenced', 'old');
  let isWritten = false;
  await withLock(client, '/fence', ({ token }) => {
    void fencedSet(wrapper, '/fenced', 'new', token).then(() => (isWritten = true));
  });
  expect(isWritten).toBe(true);
});
