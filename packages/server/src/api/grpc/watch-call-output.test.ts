import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DeliveryQueue, type DeliveryLimits } from '../../coordination/watch/delivery-queue.ts';
import type { EventRun } from '../../coordination/watch/shared-events.ts';
import type { Watcher } from '../../coordination/watch/watcher.ts';
import { batchFrame } from '../rpc/watch-event-frames.ts';
import type { RpcStream } from '../rpc/rpc-stream.ts';
import { WatchCallOutput } from './watch-call-output.ts';

let immediates: (() => void)[];

beforeEach(() => {
  immediates = [];
  vi.stubGlobal('setImmediate', (callback: () => void) => immediates.push(callback));
});
afterEach(() => void vi.unstubAllGlobals());

function nextTurn(): void {
  for (const callback of immediates.splice(0)) callback();
}

/** Calls that wait for their turn, each with the writes that its transport got. */
function waitingCalls(count: number, limits: Partial<DeliveryLimits>, transport: Partial<RpcStream> = {}) {
  const delivery = new DeliveryQueue(limits);
  delivery.onSent(delivery.limits.turnBytes);
  const calls = Array.from({ length: count }, () => {
    const writes: Uint8Array[] = [];
    const rpc = { writable: true, send: (frame: Uint8Array) => writes.push(frame), ...transport };
    const output = new WatchCallOutput(rpc as RpcStream, delivery, {
      onWritable: () => undefined,
      leaderId: () => 1,
      pacesWriters: () => true,
    });
    return { writes, output };
  });
  let position = 0;
  /** Gives all calls a run with batches of these sizes, and returns its frames. */
  const emit = (...sizes: number[]): Buffer => {
    const batches = sizes.map((size) => ({ body: Buffer.alloc(size, ++position) }));
    const run = { round: {}, batches, count: 1, bytes: sizes.reduce((sum, size) => sum + size) } as unknown as EventRun;
    for (const { output } of calls) output.events({ id: 0 } as Watcher, run);
    return Buffer.concat(batches.map((batch) => batchFrame(batch, [])));
  };
  return { calls, emit };
}

it('sends the small runs of a late call as one shared write, and charges it once', () => {
  const { calls, emit } = waitingCalls(5, { turnBytes: 60_000 });
  const frames = Array.from({ length: 50 }, () => emit(100));
  nextTurn();
  expect(calls.map(({ writes }) => writes.length)).toEqual([1, 1, 1, 1, 0]);
  expect(calls[0]!.writes[0]).toEqual(Buffer.concat(frames));
  expect(calls[1]!.writes[0]).toBe(calls[0]!.writes[0]);
  expect(calls[0]!.writes[0]!.buffer.byteLength).toBe(calls[0]!.writes[0]!.byteLength);
  frames.push(emit(100));
  nextTurn();
  expect(calls[4]!.writes).toEqual([Buffer.concat(frames)]);
});

it('copies no large run or batch, and keeps the order', () => {
  const { calls, emit } = waitingCalls(1, {});
  const frames = [emit(10), emit(10), emit(9_000, 9_000), emit(10), emit(10, 20_000), emit(10)];
  nextTurn();
  const { writes } = calls[0]!;
  expect(writes.map(({ length }) => length)).toEqual([34, 18_016, 34, 20_009, 17]);
  expect(Buffer.concat(writes).equals(Buffer.concat(frames))).toBe(true);
});

it('charges a large batch to the turn', () => {
  const { calls, emit } = waitingCalls(3, { turnBytes: 50_000 });
  emit(30_000);
  nextTurn();
  expect(calls.map(({ writes }) => writes.length)).toEqual([1, 1, 0]);
});

it('leaves joining to a transport that converts frames, and charges its higher cost', () => {
  const { calls, emit } = waitingCalls(3, { turnBytes: 100_000 }, { joinsFrames: true, sendCost: 4 });
  for (let run = 0; run < 50; run++) emit(100);
  nextTurn();
  expect(calls.map(({ writes }) => writes.length)).toEqual([50, 50, 0]);
});

it('takes no more events while all calls together hold too many references', () => {
  const { calls, emit } = waitingCalls(3, { referencesMax: 6, turnBytes: 1 });
  const writable = () => calls.map(({ output }) => output.writable);
  emit(10);
  expect(writable()).toEqual([true, true, true]);
  emit(10);
  expect(writable()).toEqual([false, false, false]);
  nextTurn();
  expect(writable()).toEqual([true, true, true]);
});
