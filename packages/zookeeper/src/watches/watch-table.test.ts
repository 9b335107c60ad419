import { OPEN_ACL, type Acl } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import type { FrontEndLimits } from '../limits.ts';
import { ERROR, EVENT, MemoryHost, requests as r, WATCHER_TYPE, type RawClient } from '../testing/index.ts';

const NAMES = new Map<number, string>(Object.entries(EVENT).map(([name, type]) => [type, name]));
const PRIVATE: Acl = [{ scheme: 'ip', id: '10.7.7.7', permissions: 31 }];

/** Returns the events since the last call. The response to a read follows all earlier events. */
async function takeEvents(client: RawClient): Promise<string[]> {
  await client.call(r.whoAmI());
  const events = client.events.map(({ type, path }) => `${NAMES.get(type)} ${path}`);
  client.received.length = 0;
  return events;
}

async function start(limits: Partial<FrontEndLimits> = {}) {
  const host = new MemoryHost(limits);
  const writer = (await host.connect({ address: '10.7.7.7' })).client;
  await writer.call(r.create('/a'));
  return { host, writer, ...(await host.connect()) };
}

describe('a standard watch', () => {
  it('fires once', async () => {
    const { host, writer, client } = await start();
    for (const read of [r.exists('/a/b', true), r.getData('/a', true), r.getChildren('/a', true)]) {
      await client.send<unknown>(read);
    }
    await writer.call(r.setAcl('/a', OPEN_ACL));
    expect(await takeEvents(client)).toEqual([]);
    await writer.call(r.multi(r.create('/a/b'), r.setData('/a', '1'), r.setData('/a', '2'), r.delete('/a/b')));
    expect(await takeEvents(client)).toEqual(['created /a/b', 'childrenChanged /a', 'dataChanged /a']);
    expect(host.frontEnd.stats.watches).toBe(0);
  });

  it('is set on a missing znode only by exists', async () => {
    const { writer, client } = await start();
    await client.send(r.getData('/b', true));
    await client.send(r.getChildren('/b', true));
    await writer.call(r.multi(r.create('/b'), r.create('/b/c')));
    expect(await takeEvents(client)).toEqual([]);
  });

  it('gets nothing from a multi that fails', async () => {
    const { writer, client } = await start();
    await client.call(r.getData('/a', true));
    await writer.call(r.multi(r.setData('/a', ''), r.delete('/none')));
    expect(await takeEvents(client)).toEqual([]);
  });
});

describe('persistent watches', () => {
  it('stay, and a recursive one covers descendants without child events', async () => {
    const { host, writer, client } = await start();
    const recursive = (await host.connect()).client;
    await client.call(r.addWatch('/a'));
    await recursive.call(r.addWatch('/a', true));
    await writer.call(r.multi(r.create('/a/b'), r.create('/a/b/c'), r.create('/ab'), r.setData('/a', '')));
    await writer.call(r.setData('/a', ''));
    const changes = ['dataChanged /a', 'dataChanged /a'];
    expect(await takeEvents(client)).toEqual(['childrenChanged /a', ...changes]);
    expect(await takeEvents(recursive)).toEqual(['created /a/b', 'created /a/b/c', ...changes]);
  });

  it('coexist with all other kinds on a path, and a change is reported once', async () => {
    const { writer, client } = await start();
    const all = [r.getData('/a', true), r.getChildren('/a', true), r.addWatch('/a'), r.addWatch('/a', true)];
    for (const request of [...all, r.addWatch('/', true)]) await client.call<unknown>(request);
    for (const type of Object.values(WATCHER_TYPE)) await client.call(r.checkWatches('/a', type));
    await writer.call(r.delete('/a'));
    expect(await takeEvents(client)).toEqual(['deleted /a']);
    await client.call(r.removeWatches('/a', WATCHER_TYPE.persistent));
    const errors = [];
    for (const type of Object.values(WATCHER_TYPE)) errors.push((await client.send(r.checkWatches('/a', type))).error);
    expect(errors).toEqual([ERROR.noWatcher, ERROR.noWatcher, 0, ERROR.noWatcher, 0]);
  });
});

describe('an event', () => {
  it('needs READ in the ACL that the znode had at the change', async () => {
    const { writer, client } = await start();
    for (const one of [writer, client]) await one.call(r.addWatch('/', true));
    await writer.call(r.multi(r.create('/p', '', { acl: PRIVATE }), r.delete('/p'), r.create('/p')));
    expect(await takeEvents(client)).toEqual(['created /p']);
    expect(await takeEvents(writer)).toEqual(['created /p', 'deleted /p', 'created /p']);
  });

  it('about children needs READ in the ACL of the parent', async () => {
    const { writer, client } = await start();
    await client.call(r.addWatch('/a'));
    await writer.call(r.create('/a/private', '', { acl: PRIVATE }));
    await writer.call(r.setAcl('/a', PRIVATE));
    await writer.call(r.create('/a/open'));
    expect(await takeEvents(client)).toEqual(['childrenChanged /a']);
  });

  it('needs the grant when it is sent', async () => {
    const { writer, client, link } = await start();
    await client.call(r.addWatch('/', true));
    link.isGranted = (path) => path !== '/a';
    await writer.call(r.multi(r.setData('/a', ''), r.create('/b')));
    expect(await takeEvents(client)).toEqual(['created /b']);
  });
});

describe('many events', () => {
  const paths = Array.from({ length: 25 }, (_, index) => `/a/${index}`);
  const created = paths.map((path) => `created ${path}`);

  it('are sent in slices when the server gives a turn, and no response overtakes them', async () => {
    const { host, writer, client } = await start({ sliceEventsMax: 10 });
    const clients = [client, (await host.connect()).client];
    for (const one of clients) await one.call(r.addWatch('/a', true));
    host.sendsLeft = 0;
    await writer.call(r.multi(...paths.map((path) => r.create(path))));
    let eventsBeforeResponse = 0;
    void client.call(r.exists('/a/0')).then(() => (eventsBeforeResponse = client.events.length));
    const counts = [];
    for (let turn = 0; turn < 3; turn++) {
      await host.settle();
      counts.push([...clients.map(({ events }) => events.length), eventsBeforeResponse]);
      host.runWaitingSends();
    }
    await host.settle();
    expect(counts).toEqual([0, 10, 20].map((count) => [count, count, 0]));
    expect(eventsBeforeResponse).toBe(25);
    for (const one of clients) expect(await takeEvents(one)).toEqual(created);
  });

  it('are merged in order for several watches, and are each authorized', async () => {
    const { writer, client, link } = await start({ sliceEventsMax: 7 });
    const watches = [r.addWatch('/a'), r.addWatch('/a', true), r.addWatch('/', true), r.exists('/a/3', true)];
    for (const request of watches) await client.send<unknown>(request);
    link.isGranted = (path) => path !== '/a/5';
    await writer.call(r.multi(...paths.map((path) => r.create(path))));
    const expected = created.flatMap((event) => [event, 'childrenChanged /a']);
    expect(await takeEvents(client)).toEqual(expected.filter((event) => event !== 'created /a/5'));
  });

  it('do not cost a connection its session while they wait', async () => {
    const { host, writer, client, connected } = await start();
    await client.call(r.addWatch('/a', true));
    host.sendsLeft = 0;
    await writer.call(r.multi(...paths.map((path) => r.create(path))));
    for (let ping = 0; ping < 8; ping++) {
      void client.send(r.ping());
      await host.passTime(connected!.timeoutMs / 4, connected!.timeoutMs / 8);
    }
    host.runWaitingSends();
    expect([client.isClosed, client.events.length]).toEqual([false, 25]);
  });

  it.each([
    [1, 208],
    [2, 16],
  ])('cost each of %i connections only its reference while they wait for the server', async (count, bytes) => {
    const { host, writer, client, link } = await start();
    for (const one of [client, (await host.connect()).client].slice(0, count)) await one.call(r.addWatch('/a', true));
    await host.settle();
    host.sendsLeft = 0;
    for (const operation of [r.create, r.delete]) await writer.call(r.multi(...paths.map((path) => operation(path))));
    await host.settle();
    expect([client.events.length, link.bufferedBytes]).toEqual([0, 2 * bytes]);
    host.runWaitingSends();
    await writer.call(r.multi(...paths.map((path) => r.create(path))));
    await host.settle();
    expect([client.events.length, link.bufferedBytes]).toEqual([50, bytes]);
  });

  it('count against the limit of unsent bytes before they are copied', async () => {
    const { host, writer, client } = await start({ unsentBytesMax: 800 });
    await client.call(r.addWatch('/a', true));
    host.sendsLeft = 0;
    await writer.call(r.multi(...paths.map((path) => r.create(path))));
    expect([client.isClosed, writer.isClosed]).toEqual([true, false]);
  });
});

describe('setWatches', () => {
  it('reports missed changes that the client may see, and sets the other watches', async () => {
    const { host, writer } = await start();
    await writer.call(r.multi(r.create('/same'), r.create('/gone')));
    const lastSeen = writer.lastZxid;
    await writer.call(r.multi(r.setData('/a', ''), r.create('/a/b'), r.delete('/gone')));
    await writer.call(r.multi(r.create('/private', '', { acl: PRIVATE }), r.create('/denied')));
    const { client, link } = await host.connect({ lastSeen });
    link.isGranted = (path) => path !== '/denied';
    const standard = { data: ['/a', '/gone', '/same'], exists: ['/a/b', '/private', '/denied', '/later'] };
    const first = await client.send(r.setWatches(lastSeen, standard));
    await client.call(r.setWatches(lastSeen, { child: ['/a', '/same'], persistent: ['/p'], recursive: ['/a'] }));
    // With a newer zxid, a reconnect between the two requests would lose the events of the second.
    expect(first.zxid).toEqual(lastSeen);
    expect(await takeEvents(client)).toEqual(['dataChanged /a', 'deleted /gone', 'created /a/b', 'childrenChanged /a']);
    await writer.call(r.multi(r.create('/later'), r.create('/same/c'), r.create('/p'), r.delete('/a/b')));
    expect(await takeEvents(client)).toEqual(['created /later', 'childrenChanged /same', 'created /p', 'deleted /a/b']);
  });
});

describe('the table', () => {
  it('limits the paths of a connection', async () => {
    const { host, writer, client } = await start({ watchesMax: 2 });
    for (const path of ['/1', '/2', '/2']) await client.call(r.addWatch(path));
    expect((await client.send(r.getData('/a', true))).error).toBe(ERROR.systemError);
    await writer.call(r.addWatch('/3'));
    expect(host.frontEnd.stats.watches).toBe(3);
  });

  it("charges each watch to the server's memory budget until it is gone", async () => {
    const host = new MemoryHost();
    const { client, socket, link } = await host.connect();
    link.freeBytes = 200;
    await client.call(r.addWatch('/1'));
    expect((await client.send(r.addWatch('/2'))).error).toBe(ERROR.systemError);
    socket.destroy();
    await host.settle();
    expect([link.freeBytes, host.frontEnd.stats.watches]).toEqual([200, 0]);
  });

  it('closes a connection whose watches it cannot restore', async () => {
    const { client } = await start({ watchesMax: 1 });
    const { error } = await client.send(r.setWatches(client.lastZxid, { exists: ['/1', '/2'] }));
    expect([error, client.isClosed]).toEqual([ERROR.systemError, true]);
  });

  it('keeps nothing of a connection that closes while it restores its watches', async () => {
    const { host, client } = await start({ unsentBytesMax: 200 });
    await client.send(r.setWatches(client.lastZxid, { data: Array<string>(20).fill('/gone'), exists: ['/later'] }));
    expect([client.isClosed, host.frontEnd.stats.watches]).toEqual([true, 0]);
  });

  it('does not store a path that is too long to exist', async () => {
    const { host, client } = await start();
    await client.call(r.addWatch(`/${'x'.repeat(16_000)}`));
    expect(host.frontEnd.stats.watches).toBe(0);
  });

  it('closes the connections with watches or waiting reads after a gap in the history', async () => {
    const { host, writer, client } = await start();
    const reader = (await host.connect()).client;
    await client.call(r.getData('/a', true));
    host.commitsAtOnce = false;
    void reader.send(r.setData('/a', ''));
    void reader.send(r.getData('/a'));
    await host.settle();
    host.changes.reset(host.appliedZxid);
    host.frontEnd.onApplied();
    expect([client.isClosed, reader.isClosed, writer.isClosed]).toEqual([true, true, false]);
  });
});

it('reports how many lasting watches each change matches, so that its writer can be slowed down', async () => {
  const { host, writer, client } = await start();
  const others = [(await host.connect()).client, (await host.connect()).client];
  await client.call(r.addWatch('/', true));
  for (const other of others) await other.call(r.addWatch('/a'));
  await client.call(r.addWatch('/a', true));
  await writer.call(r.exists('/a', true));
  const watches: number[] = [];
  host.delivery.onMatched = (_counter, _bytes, count) => watches.push(count);
  await writer.call(r.setData('/a', '1'));
  await writer.call(r.create('/a/b'));
  expect(watches).toEqual([4, 2, 2]);
});
