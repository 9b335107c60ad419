import { describe, expect, it, vi } from 'vitest';
import type { FrontEndLimits } from '../limits.ts';
import { MemoryHost, requests as r, WATCHER_TYPE, type RawClient, type RawRequest } from '../testing/index.ts';

const PATHS = Array.from({ length: 10 }, (_, index) => `/a/${index}`);

/** Four clients with a data watch on each of ten znodes. Turns pass only when the test says so. */
async function start(limits: Partial<FrontEndLimits> = {}) {
  const host = new MemoryHost({ turnWatchesMax: 8, ...limits });
  const writer = (await host.connect()).client;
  await writer.call(r.multi(r.create('/a'), r.create('/b'), ...PATHS.map((path) => r.create(path))));
  const watchers = [];
  while (watchers.length < 4) watchers.push(await host.connect());
  for (const { client } of watchers) for (const path of PATHS) await client.call(r.getData(path, true));
  for (const { client } of watchers) client.received.length = 0;
  const due: (() => void)[] = [];
  host.runtime.nextTurn = (callback) => void due.push(callback);
  const passTurns = async (count: number): Promise<void> => {
    for (let turn = 0; turn < count; turn++) {
      for (const callback of due.splice(0)) callback();
      await host.settle();
    }
  };
  const deleteAll = () => writer.call(r.multi(...PATHS.map((path) => r.delete(path))));
  return { host, writer, watchers, ...watchers[3]!, passTurns, deleteAll };
}

const setsOfB = (count: number) => Array.from({ length: count }, () => r.setData('/b', ''));
const shown = ({ received }: RawClient): string[] => received.map((one) => ('path' in one ? one.path : 'response'));

describe('many one-shot watches', () => {
  it('fire over several turns, also if each block has few', async () => {
    const { host, writer, watchers, passTurns } = await start();
    for (const path of PATHS) await writer.call(r.delete(path));
    const left: number[] = [];
    for (let turn = 0; turn < 20; turn++) {
      left.push(host.frontEnd.stats.watches);
      await passTurns(1);
    }
    expect(Math.max(...left.map((count, turn) => (left[turn - 1] ?? 40) - count))).toBeLessThanOrEqual(8);
    for (const { client } of watchers) expect(shown(client)).toEqual(PATHS);
  });

  it('send their events before a response, without firing those of other clients', async () => {
    const { host, client, deleteAll } = await start();
    await deleteAll();
    await client.send(r.exists('/a/9'));
    expect([shown(client), host.frontEnd.stats.watches]).toEqual([[...PATHS, 'response'], 24]);
  });

  it("count against the server's time slice when a response needs them", async () => {
    const { host, client, link, deleteAll } = await start();
    await deleteAll();
    link.releaseWatch = () => void (host.nowMs += 1);
    const charge = vi.spyOn(link, 'chargeSlice');
    await client.send(r.exists('/b'));
    // Two of its ten watches had fired before.
    expect(charge).toHaveBeenCalledWith(8);
  });

  it('fire only for its connection at an ordering barrier', async () => {
    const { host, client, link, deleteAll } = await start();
    await deleteAll();
    link.isSliceSpent = true;
    for (const request of [r.setData('/b', ''), r.exists('/a/9'), r.setData('/b', '')])
      void client.send<unknown>(request);
    await host.settle();
    expect([shown(client), host.frontEnd.stats.watches]).toEqual([
      [...PATHS, ...Array<string>(3).fill('response')],
      24,
    ]);
  });

  it('delay a response until the server has time, unless its connection has no watches', async () => {
    const { host, writer, client, link, deleteAll, passTurns } = await start();
    for (const each of host.links.values()) each.isSliceSpent = true;
    await deleteAll();
    await writer.call(r.setData('/b', ''));
    void client.send(r.setData('/b', ''));
    await host.settle();
    expect(shown(client)).toEqual([]);
    link.isSliceSpent = false;
    await passTurns(1);
    expect(shown(client)).toEqual([...PATHS, 'response']);
  });

  it('do not cost a client that closes its session the responses to its writes', async () => {
    const { client, link, deleteAll } = await start();
    await deleteAll();
    link.isSliceSpent = true;
    const responses = await Promise.all([client.send(r.setData('/b', '')), client.send(r.closeSession())]);
    expect(responses.map(({ error }) => error)).toEqual([0, 0]);
  });

  it('are restored after a ping that was answered before they fired', async () => {
    const { host, client, socket, connected, deleteAll } = await start();
    await deleteAll();
    await client.call(r.ping());
    expect(client.events).toEqual([]);
    socket.destroy();
    const again = (await host.connect({ ...connected, lastSeen: client.lastZxid })).client;
    expect(client.lastZxid.counter).toBeLessThan(host.changes.last.counter - 1);
    await again.call(r.setWatches(client.lastZxid, { data: PATHS }));
    expect(shown(again)).toEqual([...PATHS, 'response']);
  });

  it('lose nothing if the change history drops their changes meanwhile', async () => {
    const { host, writer, client, deleteAll, passTurns } = await start();
    await client.call(r.addWatch('/b'));
    await deleteAll();
    for (let block = 0; block < 5; block++) await writer.call(r.multi(...setsOfB(1_000)));
    await passTurns(20);
    expect([host.changes.first > 100, client.isClosed, client.events.length]).toEqual([true, false, 5_010]);
  });

  it('fire at once when the events behind them take too much memory', async () => {
    const { host, writer, client, deleteAll } = await start({ unsentBytesMax: 2_000 });
    await client.call(r.addWatch('/b'));
    await deleteAll();
    const left = [];
    for (let block = 0; block < 2; block++) {
      await writer.call(r.multi(...setsOfB(10)));
      left.push(host.frontEnd.stats.watches);
    }
    expect(left).toEqual([33, 1]);
  });

  it('count as waiting events until they have fired', async () => {
    const { host, deleteAll, passTurns } = await start();
    await deleteAll();
    host.nowMs += 700;
    expect(host.frontEnd.oldestEventAgeMs).toBe(700);
    await passTurns(20);
    expect(host.frontEnd.oldestEventAgeMs).toBe(0);
  });
});

/** Runs random requests of several clients, and returns what each has received. */
async function transcriptsOf(seed: number, turnWatchesMax: number) {
  let state = seed;
  const below = (count: number): number => (state = (state * 48_271) % 2_147_483_647) % count;
  const { host, watchers, passTurns } = await start({ turnWatchesMax, copiedEventsMax: seed % 3 });
  const path = (): string => ['/a', '/b', '/a/0/x', ...PATHS.slice(0, 3)][below(6)]!;
  const write = (): RawRequest<unknown> => [r.create(path()), r.setData(path(), ''), r.delete(path())][below(3)]!;
  const read = (): RawRequest<unknown> =>
    [
      r.exists(path(), true),
      r.getData(path(), true),
      r.getChildren(path(), true),
      r.addWatch(path(), below(2) === 0),
      r.removeWatches(path(), Object.values(WATCHER_TYPE)[below(5)]!),
    ][below(5)]!;
  for (let step = 0; step < 120; step++) {
    const { client } = watchers[below(4)]!;
    const requests = [[read()], [read()], [write()], [write(), read(), write()]][below(4)]!;
    await Promise.all(requests.map((request) => client.send(request)));
    if (below(3) === 0) await passTurns(1 + below(3));
  }
  for (const { client } of watchers) await client.call(r.whoAmI());
  return [host.frontEnd.stats.watches, ...watchers.map(({ client }) => client.received)];
}

it.each([1, 2, 3, 4, 5, 6])('clients cannot tell whether watches fire over several turns: seed %i', async (seed) => {
  expect(await transcriptsOf(seed, 1 + (seed % 2))).toEqual(await transcriptsOf(seed, Infinity));
});
