import { describe, expect, it } from 'vitest';
import { CONNECTION_LOSS, MemoryHost, requests as r } from '../testing/index.ts';

/** An eighth is 300 ms, and a third is 800 ms. */
const timeoutMs = 2_400;

async function start(host = new MemoryHost()) {
  return { host, ...(await host.connect({ timeoutMs })) };
}

describe('heartbeats', () => {
  it('are sent once for each eighth of the timeout while the client is active', async () => {
    const { host, client, link } = await start();
    for (let step = 0; step < 24; step++) {
      await client.call(r.exists('/'));
      await host.passTime(50);
    }
    expect(link.heartbeats).toBe(4);
  });

  it('are never sent for a silent client, even if it has events', async () => {
    const { host, client, link } = await start();
    await client.call(r.addWatch('/'));
    await host.passTime(300);
    for (let step = 0; step < 25; step++) {
      host.apply({ kind: 'set', path: '/', data: null, expectedVersion: -1 });
      await host.passTime(100, 100);
    }
    expect([link.heartbeats, client.events.length, client.isClosed]).toEqual([1, 9, true]);
  });

  it('must be sent after a ping and confirmed before it is answered', async () => {
    const { host, client, link } = await start();
    host.confirmsHeartbeats = false;
    for (let ping = 0; ping < 2; ping++) {
      void client.send(r.ping());
      await host.settle();
    }
    expect([client.received.length, link.heartbeats]).toEqual([0, 1]);
    for (const number of [1, 2]) {
      link.events.onPong(number);
      await host.settle();
      expect(client.received).toHaveLength(number);
    }
  });

  it('close the connection if one stays unconfirmed for a third of the timeout', async () => {
    const { host, client } = await start();
    host.confirmsHeartbeats = false;
    void client.send(r.ping());
    await host.passTime(800);
    expect(client.isClosed).toBe(false);
    await host.passTime(50);
    expect(client.isClosed).toBe(true);
    expect(host.lines).toMatchObject([{ event: 'zookeeper_connection_dropped' }]);
  });

  it('continue while the server is too busy to read the client', async () => {
    const { host, client, socket } = await start(new MemoryHost({ requestsMax: 2 }));
    host.commitsAtOnce = false;
    const responses = Promise.all(['/a', '/b', '/c'].map((path) => client.call(r.create(path))));
    await host.passTime(2 * timeoutMs, 200);
    expect(socket.isPaused).toBe(true);
    host.commitsAtOnce = true;
    host.commit();
    expect(await responses).toEqual(['/a', '/b', '/c']);
  });

  it('stop for a client that does not read, which is then closed', async () => {
    const { host, client, socket } = await start(new MemoryHost({ unsentBytesPause: 100 }));
    socket.stopReading();
    for (let index = 0; index < 10; index++) void client.send(r.exists('/'));
    await host.passTime(1.5 * timeoutMs, 200);
    expect(socket.isDestroyed).toBe(true);
  });
});

describe('a server that was suspended for a third of the timeout', () => {
  it('sends no response or event until a new heartbeat is confirmed', async () => {
    const { host, client, link } = await start();
    await client.call(r.addWatch('/'));
    client.received.length = 0;
    host.confirmsHeartbeats = false;
    host.nowMs += 801;
    host.apply({ kind: 'set', path: '/', data: null, expectedVersion: -1 });
    void client.send(r.exists('/'));
    await host.settle();
    expect(client.received).toEqual([]);
    link.events.onPong(link.heartbeats);
    await host.settle();
    expect(client.received).toMatchObject([{ kind: 'event' }, { kind: 'response' }]);
  });

  it('counts from when the heartbeat was sent, and sends nothing when it closes', async () => {
    const { host, client, link } = await start();
    host.confirmsHeartbeats = false;
    const ping = client.send(r.ping());
    await host.settle();
    host.nowMs += 801;
    link.events.onPong(1);
    await host.settle();
    link.events.onEnd(true, 'the session has expired');
    expect((await ping).error).toBe(CONNECTION_LOSS);
  });

  it('holds back the connect response too', async () => {
    const host = new MemoryHost();
    host.commitsAtOnce = host.confirmsHeartbeats = false;
    const socket = host.openSocket();
    const connected = socket.client.connect({ timeoutMs });
    await host.settle();
    host.nowMs += 801;
    host.commit();
    await host.settle();
    expect(socket.writes).toEqual([]);
    host.links.get(socket)!.events.onPong(1);
    expect(await connected).toMatchObject({ timeoutMs });
  });
});
