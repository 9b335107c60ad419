import { describe, expect, it } from 'vitest';
import type { FrontEndLimits } from '../limits.ts';
import { MemoryHost, OP, requests as r, type RawClient } from '../testing/index.ts';

const PATHS = Array.from({ length: 25 }, (_, index) => `/a/${index}`);

/** A client whose 25 events wait for a turn in the delivery queue. */
async function start(limits: Partial<FrontEndLimits> = {}) {
  const host = new MemoryHost({ heartbeatEventsMax: 2, sliceEventsMax: 10, ...limits });
  const writer = (await host.connect()).client;
  await writer.call(r.multi(r.create('/a'), r.create('/b'), r.create('/lock')));
  const connection = await host.connect();
  await connection.client.call(r.addWatch('/a', true));
  await connection.client.call(r.getData('/b', true));
  connection.client.received.length = 0;
  await host.settle();
  host.sendsLeft = 0;
  await writer.call(r.multi(...PATHS.map((path) => r.create(path))));
  const sendAll = async (): Promise<void> => {
    host.sendsLeft = Infinity;
    host.runWaitingSends();
    for (let turn = 0; turn < 4; turn++) await host.settle();
  };
  return { host, writer, ...connection, sendAll };
}

const responsesOf = ({ received }: RawClient) => received.filter((one) => one.kind === 'response');

describe('while events wait for the server', () => {
  it('a ping is answered with a zxid from which a reconnect restores the unsent events', async () => {
    const { host, writer, client, socket, connected } = await start();
    await writer.call(r.setData('/b', 'new'));
    void client.send(r.getData('/b'));
    await client.call(r.ping());
    expect([client.events.length, responsesOf(client).length]).toEqual([2, 1]);
    socket.destroy();
    host.sendsLeft = Infinity;
    const again = (await host.connect({ ...connected, lastSeen: client.lastZxid })).client;
    await again.call(r.setWatches(client.lastZxid, { data: ['/b'] }));
    expect(again.events.map(({ path }) => path)).toEqual(['/b']);
  });

  it('the zxid of a ping is that of the last response that was sent', async () => {
    const { host, writer, client, link, sendAll } = await start({ heartbeatEventsMax: 30 });
    const read = client.send(r.getData('/b'));
    await host.settle();
    await writer.call(r.multi(...PATHS.map((path) => r.delete(path))));
    const ping = await client.send(r.ping());
    expect([client.events.length, ping.zxid]).toEqual([30, (await read).zxid]);
    await sendAll();
    expect([client.events.length, link.bufferedBytes]).toEqual([50, 0]);
  });

  it('a client that sends requests instead of pings receives something within its read timeout', async () => {
    const { host, client, connected } = await start();
    const counts = [];
    for (let third = 0; third < 4; third++) {
      void client.send(r.exists('/b'));
      await host.passTime(connected!.timeoutMs / 3, connected!.timeoutMs / 6);
      counts.push(client.events.length);
    }
    expect([counts, responsesOf(client)]).toEqual([[2, 4, 6, 8], []]);
  });

  it('nothing is sent without a confirmed heartbeat', async () => {
    const { host, client } = await start();
    await client.call(r.ping());
    host.confirmsHeartbeats = false;
    void client.send(r.ping());
    await host.passTime(100);
    expect(client.received.length).toBe(3);
  });

  it('a ping is answered behind requests that the full output holds back', async () => {
    const { host, client, link, sendAll } = await start({ unsentBytesPause: 100 });
    const before = host.appliedZxid;
    const requests = [r.getData('/b'), r.setData('/b', 'new'), r.getData('/b')];
    for (const request of requests) void client.send<unknown>(request);
    await client.call(r.ping());
    expect([responsesOf(client).length, host.appliedZxid]).toEqual([1, before]);
    expect(link.bufferedBytes).toBeGreaterThan(250);
    await sendAll();
    expect(responsesOf(client).map(({ op }) => op)).toEqual([OP.ping, OP.getData, OP.setData, OP.getData]);
    expect(client.received.findIndex((one) => 'op' in one && one.op === OP.getData)).toBe(26);
  });

  it.each([{ readAheadBytesMax: 30 }, { requestsMax: 2 }])('only a few requests are read ahead: %j', async (limit) => {
    const { host, client, socket, sendAll } = await start({ unsentBytesPause: 100, ...limit });
    for (let count = 0; count < 5; count++) void client.send(r.exists('/b'));
    await host.settle();
    expect([socket.isPaused, host.frontEnd.stats.requests.get('exists')]).toEqual([true, 2]);
    await sendAll();
    expect(responsesOf(client).length).toBe(5);
  });

  it('a ping does not raise the zxid past what a request that was read ahead must still report', async () => {
    const { host, writer, client, sendAll } = await start({ unsentBytesPause: 100, heartbeatEventsMax: 30 });
    const lastSeen = client.lastZxid;
    await writer.call(r.setData('/lock', ''));
    void client.send(r.setWatches(lastSeen, { data: ['/lock'] }));
    expect((await client.send(r.ping())).zxid).toEqual(lastSeen);
    await sendAll();
    expect((await client.send(r.ping())).zxid).toEqual(host.appliedZxid);
  });

  it('a request that was read ahead keeps the auth IDs from before a later auth request', async () => {
    const { host, client, link, sendAll } = await start({ unsentBytesPause: 100 });
    const requests = [r.whoAmI(), r.auth('digest', 'user:secret'), r.whoAmI()];
    const responses = Promise.all(requests.map((request) => client.send<unknown>(request)));
    await host.settle();
    await sendAll();
    expect((await responses).map(({ value }) => JSON.stringify(value ?? '').includes('user'))).toEqual([
      false,
      false,
      true,
    ]);
    expect(link.bufferedBytes).toBe(0);
  });

  it('nothing is read ahead from a client that does not read', async () => {
    const { host, client, socket } = await start({ unsentBytesPause: 100 });
    socket.stopReading();
    host.runWaitingSends();
    void client.send(r.exists('/b'));
    await host.settle();
    expect([socket.isPaused, host.frontEnd.stats.requests.get('exists')]).toEqual([true, undefined]);
  });

  it('a request to close the session keeps the connection alive until its turn', async () => {
    const { host, client, connected, sendAll } = await start({ unsentBytesPause: 100, heartbeatEventsMax: 0 });
    const closed = client.send(r.closeSession());
    await host.passTime(2 * connected!.timeoutMs, connected!.timeoutMs / 8);
    await sendAll();
    expect([(await closed).error, client.events.length]).toEqual([0, 25]);
  });

  it('a few events that nobody else watches overtake them', async () => {
    const { host, writer } = await start({ overtakesMax: 2 });
    const paths = ['/shared', '/shared', '/1', '/2', '/3'];
    const clients = [];
    for (const path of paths) {
      clients.push((await host.connect()).client);
      await clients.at(-1)!.send(r.exists(path, true));
    }
    await host.settle();
    await writer.call(r.multi(...paths.slice(1).map((path) => r.create(path))));
    await host.settle();
    expect(clients.map(({ events }) => events.length)).toEqual([0, 0, 1, 1, 0]);
    host.runWaitingSends();
    await clients[0]!.call(r.getData('/1', true));
    await writer.call(r.delete('/1'));
    await host.settle();
    expect(clients[0]!.events.length).toBe(2);
  });

  it('their age counts across slices, but not while the client does not read', async () => {
    const { host, socket, sendAll } = await start();
    host.nowMs += 900;
    host.runWaitingSends();
    const agesMs = [host.frontEnd.oldestEventAgeMs];
    await host.settle();
    socket.stopReading();
    host.runWaitingSends();
    agesMs.push(host.frontEnd.oldestEventAgeMs);
    socket.startReading();
    await sendAll();
    expect([...agesMs, host.frontEnd.oldestEventAgeMs]).toEqual([900, 0, 0]);
  });
});
