// Tests ZooKeeper clients that tie up a server's memory. Another client must still be served.
import { JuteWriter, requests as r } from '@zkl/zookeeper/testing';
import { afterEach, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { openSession, sendWord, startZklServer } from '../zookeeper/harness.ts';

const MIB = 1_048_576;
let cleanup = new Cleanup();

afterEach(async () => {
  await cleanup[Symbol.asyncDispose]();
  cleanup = new Cleanup();
});

it('the server closes ZooKeeper connections whose incomplete frames exceed the memory limit', async () => {
  const { address } = await startZklServer(cleanup, { limits: { requestBytesInFlightMax: 4 * MIB } });
  const { client } = await openSession(cleanup, address);
  const halfFrame = new JuteWriter()
    .int(MIB)
    .raw(Buffer.alloc(MIB / 2))
    .take();
  const senders = await Promise.all(Array.from({ length: 40 }, () => openSession(cleanup, address)));
  for (const { socket } of senders) socket.write(halfFrame);
  await until('most to be closed', () => senders.filter((sender) => sender.client.isClosed).length >= 20);
  expect(await client.call(r.create('/served'))).toBe('/served');
});

it('the server stops reading from a ZooKeeper client that never reads', async () => {
  const { address } = await startZklServer(cleanup);
  const { client } = await openSession(cleanup, address);
  await client.call(r.create('/large', Buffer.alloc(MIB / 2)));
  const stalled = await openSession(cleanup, address);
  const received = async (): Promise<number> =>
    Number(/zk_packets_received\t(\d+)/.exec(await sendWord(cleanup, address, 'mntr'))?.[1]);
  stalled.socket.pause();
  for (let count = 0; count < 4_000; count++) void stalled.client.send(r.getData('/large'));
  let last = 0;
  await until('the server to stop reading', async () => last === (last = await received()) && last > 10);
  // The server's 4 MiB and the buffers of the operating system hold a few dozen responses.
  expect(last).toBeLessThan(200);
  expect(await client.call(r.create('/served'))).toBe('/served');
});

it('the server disconnects a ZooKeeper client that never reads responses, if its writes force queued reads to run', async () => {
  const { address, log } = await startZklServer(cleanup);
  const { client } = await openSession(cleanup, address);
  await client.call(r.create('/large', Buffer.alloc(MIB / 2)));
  const stalled = await openSession(cleanup, address);
  stalled.socket.pause().cork();
  const reads = Array.from({ length: 1_000 }, () => r.getData('/large'));
  for (const request of [r.create('/a'), ...reads, r.create('/b')]) void stalled.client.send<unknown>(request);
  stalled.socket.uncork();
  await until('the connection to be dropped', () =>
    log.lines.some(({ event }) => event === 'zookeeper_connection_dropped'),
  );
  expect(await client.call(r.create('/served'))).toBe('/served');
});
