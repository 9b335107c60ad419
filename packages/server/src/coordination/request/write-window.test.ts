import { encodeCommand, KIND_GUARDED } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createAssert, type Assert } from '../../base/assert.ts';
import { WriteSender, WriteWindow } from './write-window.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

const assert = createAssert(() => undefined);
const MB = new Uint8Array(1_000_000);
const SMALL = new Uint8Array(100);

/** A cluster that commits 100 MB a second in order, and responds after a further delay. */
function clusterWith(initialDelayMs: number) {
  let delayMs = initialDelayMs;
  const window = new WriteWindow();
  let idleAtMs = 0;
  const stall = (ms: number) => (idleAtMs = Math.max(idleAtMs, performance.now()) + ms);
  const writer = (operation: Uint8Array, inFlight: number, untilMs = Infinity) => {
    const latencies: number[] = [];
    const submit = () => sender.submit({ operation, atMs: performance.now() });
    const sender: WriteSender<{ operation: Uint8Array; atMs: number }> = new WriteSender(window, assert, (write) => {
      const respond = () => {
        latencies.push(performance.now() - write.atMs);
        sender.onResponse(write, true);
        if (performance.now() < untilMs) submit();
      };
      setTimeout(respond, stall(operation.length / 100_000) + delayMs - performance.now());
    });
    for (let count = 0; count < inFlight; count++) submit();
    return latencies;
  };
  const setDelay = (ms: number) => (delayMs = ms);
  return { writer, stall, setDelay, flood: () => Array.from({ length: 32 }, () => writer(MB, 4)) };
}

it.each([1, 40, 100])(
  'keeps the queue short and the cluster busy, with a delay of %i ms',
  { tags: 'slow' },
  async (delayMs) => {
    const { writer, flood } = clusterWith(delayMs);
    const lock = writer(SMALL, 1);
    await vi.advanceTimersByTimeAsync(2 * delayMs);
    const bulk = flood();
    await vi.advanceTimersByTimeAsync(30_000);
    expect(lock.toSorted((a, b) => a - b)[lock.length >> 1]).toBeLessThan(2 * delayMs + 35);
    // After a probe, the whole window is sent at once.
    expect(Math.max(...lock)).toBeLessThan(3 * delayMs + 35);
    expect(bulk.flat().length).toBeGreaterThan(2_700);
    expect(Math.min(...bulk.map(({ length }) => length))).toBeGreaterThan(80);
  },
);

it('retries one large write at a time after a leader was lost, until one is committed', async () => {
  const sent: { operation: Uint8Array }[] = [];
  const sender = new WriteSender(new WriteWindow(), assert, (write) => sent.push(write));
  for (let count = 0; count < 6; count++) sender.submit({ operation: MB });
  const inFlight: number[] = [];
  for (const isCommitted of [false, true, true]) {
    await vi.advanceTimersByTimeAsync(3_000);
    inFlight.push(sent.length);
    for (const write of sent.splice(0)) sender.onResponse(write, isCommitted);
  }
  expect(inFlight).toEqual([2, 1, 2]);
});

it('does not take a stalled disk for a distant server', async () => {
  const { writer, flood, stall } = clusterWith(1);
  const lock = writer(SMALL, 1);
  await vi.advanceTimersByTimeAsync(5);
  stall(2_000);
  await vi.advanceTimersByTimeAsync(5);
  flood();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(lock.filter((ms) => ms > 45)).toHaveLength(1);
});

it('corrects the latency of a server whose only earlier write was slow', async () => {
  const { writer, flood, stall } = clusterWith(1);
  stall(200);
  const lock = writer(SMALL, 1);
  await vi.advanceTimersByTimeAsync(201.5);
  flood();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(lock.at(-1)).toBeLessThan(35);
});

it('shrinks after a slow period, although no later flood fills it', async () => {
  const { writer, setDelay } = clusterWith(200);
  const lock = writer(SMALL, 1);
  writer(MB, 64, performance.now() + 10_000);
  await vi.advanceTimersByTimeAsync(12_000);
  setDelay(1);
  await vi.advanceTimersByTimeAsync(300);
  writer(MB, 24);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(lock.at(-1)).toBeLessThan(35);
});

it('does not let many small writes starve a large one', { tags: 'slow' }, async () => {
  const { writer } = clusterWith(20);
  for (let count = 0; count < 300; count++) writer(MB.subarray(0, 7_000), 1);
  const large = writer(MB, 1);
  await vi.advanceTimersByTimeAsync(100);
  expect(large.length).toBeGreaterThan(0);
});

it('gives senders similar shares of bytes, whatever the size of their writes', async () => {
  const { writer } = clusterWith(1);
  const [large, medium] = [writer(MB, 16), writer(MB.subarray(0, 50_000), 320)];
  await vi.advanceTimersByTimeAsync(1_000);
  expect(medium.length / 20 / large.length).toBeGreaterThan(0.6);
});

it('sends a burst of small writes before its sender has a turn', async () => {
  const { writer, flood } = clusterWith(1);
  flood();
  const burst = writer(SMALL, 30);
  await vi.advanceTimersByTimeAsync(150);
  expect(burst.length).toBeGreaterThanOrEqual(30);
});

it('counts the writes of a sender that has ended until their response, and drops its backlog', async () => {
  const window = new WriteWindow({ queueBytes: 1, freeBytes: 0, rounds: 0 });
  const sent: string[] = [];
  const [first, second] = ['first', 'second'].map((name) => new WriteSender(window, assert, () => sent.push(name)));
  for (const sender of [first, first, second]) sender!.submit({ operation: SMALL });
  expect(first!.takeBacklog()).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(0);
  expect(sent).toEqual(['first']);
  first!.onResponse({ operation: SMALL }, true);
  await vi.advanceTimersByTimeAsync(0);
  expect(sent).toEqual(['first', 'second']);
});

it('a small write waits behind the backlog of its own sender', () => {
  const window = new WriteWindow();
  const flood = new WriteSender(window, assert, () => undefined);
  while (window.isOpen) flood.submit({ operation: MB });
  const send = vi.fn();
  const sender = new WriteSender(window, assert, send);

  sender.submit({ operation: MB });
  sender.submit({ operation: SMALL });

  expect(send).not.toHaveBeenCalled();
});

function windowWith(changesOf: (operation: Uint8Array, max: number) => number): WriteWindow {
  return new WriteWindow(undefined, { changesOf, pace: (_operation, _result, done) => done() });
}

const DELETE = { kind: 'deleteRecursive', path: '/a', expectedVersion: -1 } as const;

it.each([
  encodeCommand(DELETE),
  encodeCommand({ kind: 'transaction', compares: [], then: [DELETE], else: [] }),
  Uint8Array.of(KIND_GUARDED),
])('counts the changes of a write, and estimates only those that are next: %#', (operation) => {
  const changesOf = vi.fn(() => 1_000);
  const window = windowWith(changesOf);
  const [cleanup, other] = [vi.fn(), vi.fn()];
  const sender = new WriteSender(window, assert, cleanup);
  for (let count = 0; count < 150; count++) sender.submit({ operation });
  new WriteSender(window, assert, other).submit({ operation: SMALL });
  expect([cleanup, other, changesOf].map(({ mock }) => mock.calls.length)).toEqual([13, 1, 14]);
});

it('releases what it has charged, although the estimate changes', () => {
  let changes = Infinity;
  const window = windowWith((_operation, max) => Math.min(changes, max));
  const sender = new WriteSender(window, assert, () => undefined);
  const writes = [0, 1].map(() => ({ operation: encodeCommand(DELETE) }));
  for (const write of writes) sender.submit(write);
  expect(window.isOpen).toBe(false);
  changes = 1;
  for (const write of writes) sender.onResponse(write, true);
  expect(window.isOpen).toBe(true);
});

it('lets a session with many ephemeral znodes close while the window is full', () => {
  const window = windowWith(() => 10_000);
  const flood = new WriteSender(window, assert, () => undefined);
  while (window.isOpen) flood.submit({ operation: MB });
  const send = vi.fn();
  const operation = encodeCommand({ kind: 'sessionClose' }, { session: { epoch: 1, counter: 1 } });
  new WriteSender(window, assert, send).submit({ operation });
  expect(send).toHaveBeenCalled();
});

it('reports a broken invariant without an exception, and continues with the other senders', async () => {
  const window = new WriteWindow({ queueBytes: 1, freeBytes: 0, rounds: 0 });
  const [broken, sent]: [string[], string[]] = [[], []];
  const record: Assert = (condition, invariant) => {
    if (!condition) broken.push(invariant);
    return condition;
  };
  const [first, second] = ['first', 'second'].map((name) => new WriteSender(window, record, () => sent.push(name)));
  const write = { operation: SMALL };
  first!.submit(write);
  window.enqueue(first!);
  second!.submit(write);
  first!.onResponse(write, true);
  first!.onResponse(write, true);
  await vi.advanceTimersByTimeAsync(0);
  expect(broken).toEqual(['only a write in flight gets a response', 'only a sender with a backlog gets a turn']);
  expect([sent, window.isOpen]).toEqual([['first', 'second'], false]);
});

it('refuses a window without space', () => {
  expect(() => new WriteWindow({ queueBytes: 0, freeBytes: 0, rounds: 0 })).toThrow(RangeError);
});
