// Tests how streams share the server's turns for watch events.
import { encodeCommand, type StreamOperation } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { TestCoordination } from '../../testing/test-coordination.js';
import { TestStream } from '../../testing/test-stream.js';
import type { DeliveryLimits } from '../watch/delivery-queue.js';

let server: TestCoordination;
let clients: TestStream[];
/** What the server has left for the next turn of the event loop. */
let immediates: (() => void)[];

const watch = (id: number, path = '/'): StreamOperation => ({ kind: 'watch', watch: { id, path, scope: 'subtree' } });
const get = (path: string): StreamOperation => ({ kind: 'read', query: { kind: 'get', path }, linearizable: false });
const create = (path: string) => ({ kind: 'create', path, data: null, mode: 'persistent' }) as const;

/** Finishes the current turn, and returns what each client has received in it. */
async function received(): Promise<string[]> {
  await vi.advanceTimersByTimeAsync(0);
  return clients.map((client) => client.take());
}

function nextTurn(): Promise<string[]> {
  for (const callback of immediates.splice(0)) callback();
  return received();
}

/** Starts three clients with a session and a watch each. By default, a turn serves one of them. */
async function start(limits: Partial<DeliveryLimits> = {}, path = '/'): Promise<void> {
  server = new TestCoordination({ bounds: { delivery: { turnBytes: 1, overtakingBytes: 0, ...limits } } }).become(
    'leading',
  );
  clients = [0, 1, 2].map(() => {
    const session = server.openSession();
    return new TestStream(server).hello(session);
  });
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  for (const client of clients) client.send(watch(1, path));
  expect(await received()).toEqual(['watching', 'watching', 'watching']);
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] });
  immediates = [];
  vi.stubGlobal('setImmediate', (callback: () => void) => immediates.push(callback));
});

afterEach(() => {
  for (const { stream } of clients) stream.end();
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

it('serves the streams in turns, and charges what each has when its turn comes', async () => {
  await start({ turnBytes: 9_000 });
  clients.push(new TestStream(server).hello());
  await received();
  clients[3]!.send(watch(1));
  await received();
  server.create('/a');
  expect(await received()).toEqual(['1: /a', '1: /a', '', '']);
  const long = `/${'b'.repeat(900)}`;
  server.create(long);
  expect(await nextTurn()).toEqual(['', '', `1: /a, 1: ${long}`, '']);
  expect(await nextTurn()).toEqual(['', '', '', `1: /a, 1: ${long}`]);
  expect(await nextTurn()).toEqual([`1: ${long}`, '', '', '']);
});

it('keeps replies behind earlier events, and ahead of later ones', async () => {
  await start();
  server.create('/a');
  clients[1]!.send(get('/a'));
  await received();
  server.create('/b');
  clients[1]!.send(get('/none'));
  await received();
  server.create('/c');
  expect((await nextTurn())[1]).toBe('1: /a, node, 1: /b, NO_NODE, 1: /c');
});

it('sends pongs, and the replies of streams without events, while events wait', async () => {
  await start();
  const reader = new TestStream(server).hello();
  server.create('/a');
  await received();
  clients[2]!.stream.onPing(7);
  reader.send(get('/a'));
  await vi.advanceTimersByTimeAsync(1_000);
  expect([clients[2]!.take(), reader.take()]).toEqual(['pong 7', 'welcome, node']);
  await nextTurn();
  expect((await nextTurn())[2]).toBe('1: /a');
  reader.stream.end();
});

it('reports how long the first stream in the queue has waited', async () => {
  await start();
  const { delivery } = server.coordination.streams;
  const waitsMs = [delivery.oldestWaitMs];
  for (const path of ['/a', '/b']) {
    server.create(path);
    await vi.advanceTimersByTimeAsync(100);
  }
  for (let turn = 0; turn < 4; turn++) {
    waitsMs.push(delivery.oldestWaitMs);
    await nextTurn();
  }
  expect(waitsMs).toEqual([0, 200, 200, 100, 0]);
});

it('resets no waiting watch when the change history drops its changes', async () => {
  await start({}, '/a');
  server.create('/a');
  await received();
  server.create('/a/b');
  for (let i = 0; i < 200; i++) server.create(`/other${i}`);
  await nextTurn();
  expect((await nextTurn())[2]).toBe('1: /a, 1: /a/b');
  expect(server.coordination.counts).toMatchObject({ watchResets: 0, watchesFellBehind: 0 });
});

it('keeps the order of changes across the watches of a stream', async () => {
  await start({}, '/a');
  clients[1]!.send(watch(2, '/b'), watch(3, '/a/1'));
  await received();
  // The hub then sees these writes together, as those of one block.
  const pump = vi.spyOn(server.coordination.hub, 'pump').mockReturnValue();
  for (const path of ['/a', '/b', '/a/1', '/b/1']) server.create(path);
  pump.mockRestore();
  server.coordination.hub.pump();
  await received();
  expect((await nextTurn())[1]).toBe('1: /a, 2: /b, 1+3: /a/1, 2: /b/1');
});

it.each([{ backlogBytesMax: 1 }, { waitingBytesMax: 60 }])(
  'leaves further events in the change history beyond %j',
  async (limits) => {
    await start(limits);
    for (const path of ['/a', '/b', '/c']) {
      server.create(path);
      await received();
    }
    expect(server.coordination.counts.watchesBehind).toBeGreaterThanOrEqual(2);
    const log: string[] = [];
    for (let turn = 0; turn < 12; turn++) log.push((await nextTurn())[2]!);
    expect(log.filter(Boolean).join(', ')).toBe('1: /a, 1: /b, 1: /c');
  },
);

it('delays writes while the backlog grows, for one round of the waiting streams', async () => {
  await start({ backlogBytesPause: 5 });
  server.isManual = true;
  const propose = (path: string): void => server.coordination.propose(encodeCommand(create(path)), () => undefined);
  server.create('/a');
  await received();
  propose('/at-once');
  server.create('/b');
  await received();
  propose('/delayed');
  const counts = [];
  for (let turn = 0; turn < 5; turn++) {
    counts.push(server.proposals.length);
    server.create(`/more${turn}`);
    await nextTurn();
  }
  expect(counts).toEqual([1, 1, 1, 1, 2]);
});

it('delays no write for watches that catch up', async () => {
  await start({ backlogBytesPause: 5, roundBytes: 1 }, '/none');
  const from = server.create('/a');
  for (let i = 0; i < 20; i++) server.create(`/a/${i}`);
  server.isManual = true;
  for (const client of clients) client.send({ kind: 'watch', watch: { id: 2, path: '/a', scope: 'subtree', from } });
  let log = '';
  for (let turn = 1; turn <= 30; turn++) {
    log += (await nextTurn())[2]!;
    server.coordination.propose(encodeCommand(create('/b')), () => undefined);
    expect(server.proposals).toHaveLength(turn);
  }
  expect(log).toContain('2: /a/19');
});

it('lets a bounded number of small messages overtake the queue in each turn', async () => {
  await start({ turnBytes: 80_000, overtakingBytes: 10_000 });
  for (const path of ['/a', '/b']) {
    server.coordination.streams.delivery.onSent(80_000);
    server.create(path);
    expect(await received()).toEqual([`1: ${path}`, '', '']);
    expect(await nextTurn()).toEqual(['', `1: ${path}`, `1: ${path}`]);
  }
});

it('holds no write beyond the end of its leadership', async () => {
  await start({ backlogBytesPause: 5 });
  server.isManual = true;
  for (const path of ['/a', '/b']) {
    server.create(path);
    await received();
  }
  server.coordination.propose(encodeCommand(create('/held')), () => undefined);
  expect(server.proposals).toHaveLength(0);
  server.become('following');
  expect(server.proposals).toHaveLength(1);
});
