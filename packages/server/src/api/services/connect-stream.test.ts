import { create, toBinary } from '@bufbuild/protobuf';
import { createContextValues, type HandlerContext } from '@connectrpc/connect';
import { WatchBatchSchema, WatchService } from '@zkl/protocol';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { DeliveryQueue } from '../../coordination/watch/delivery-queue.ts';
import type { EventRun } from '../../coordination/watch/shared-events.ts';
import type { Watcher } from '../../coordination/watch/watcher.ts';
import { WatchCallOutput } from '../grpc/watch-call-output.ts';
import { ENCODED_RESPONSES, EncodedResponses } from '../rpc/pre-encoded-responses.ts';
import type { RpcStream } from '../rpc/rpc-stream.ts';
import { throughConnect } from './connect-stream.ts';

const CALLS = 400;
const WRITES = 5;

/** A Watch call whose client reads every response at once. */
function watchCall(delivery: DeliveryQueue, contentType: string, isLeader = true) {
  const responses = new EncodedResponses(contentType, Infinity);
  const values = createContextValues().set(ENCODED_RESPONSES, responses);
  const context = { method: WatchService.method.watch, signal: new AbortController().signal, values };
  let stream!: RpcStream;
  const messages = throughConnect((opened) => (stream = opened), [], context as unknown as HandlerContext);
  const frames: Uint8Array[] = [];
  const done = (async () => {
    for await (const frame of responses.replaceIn(messages as AsyncIterable<never>)) frames.push(frame);
  })();
  const call = { onWritable: () => undefined, leaderId: () => 1, pacesWriters: () => isLeader };
  const output = new WatchCallOutput(stream, delivery, call);
  return { stream, output, frames, done };
}

function largeRun(): EventRun {
  const events = Array.from({ length: 50 }, () => ({ path: '/app', data: new Uint8Array(1_000) }));
  const body = toBinary(WatchBatchSchema, create(WatchBatchSchema, { events }));
  return { round: {}, batches: [{ body }], count: events.length, bytes: body.byteLength } as unknown as EventRun;
}

it.each(['application/connect+json', 'application/connect+proto'])(
  'keeps the backlog of large batches in the delivery queue, which slows their writer: %s',
  async (contentType) => {
    const delivery = new DeliveryQueue();
    const calls = Array.from({ length: CALLS }, () => watchCall(delivery, contentType));
    for (let written = 1; written <= WRITES; written++) {
      const run = largeRun();
      for (const { output } of calls) output.events({ id: 0 } as Watcher, run);
      await new Promise<void>((resolve) => delivery.wait(resolve));
      await nextTurn();
      const late = calls.filter(({ frames }) => frames.length < written);
      expect(late.length).toBeLessThan(CALLS / 4);
    }
    for (const { stream } of calls) stream.end();
    await Promise.all(calls.map(({ done }) => done));
    expect(calls.filter(({ frames }) => frames.length !== WRITES)).toEqual([]);
  },
);

it.each([
  ['the leader', true],
  ['a follower, whose acks would wait for it', false],
])('whether large batches for a hundred calls wait in the delivery queue of %s: %s', async (_, isLeader) => {
  const delivery = new DeliveryQueue();
  const calls = Array.from({ length: 100 }, () => watchCall(delivery, 'application/connect+json', isLeader));
  const run = largeRun();
  for (const { output } of calls) output.events({ id: 0 } as Watcher, run);
  expect(delivery.maySend).toBe(!isLeader);
  await expect.poll(() => calls.every(({ frames }) => frames.length === 1)).toBe(true);
  for (const { stream } of calls) stream.end();
  await Promise.all(calls.map(({ done }) => done));
});
