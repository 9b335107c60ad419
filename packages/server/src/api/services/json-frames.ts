// Converts the frames of a streaming call from binary to JSON. Each is converted once, however many
// calls send it.
import { fromBinary, toJsonString, type DescMessage } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { WatchBatchSchema, WatchResponseSchema } from '@zkl/protocol';
import { FRAME_HEAD_BYTES, FRAME_MESSAGE, writeFrameHead } from '@zkl/wire';
import { unpooled } from '../../base/unpooled.ts';
import type { EncodedBatch, EventBatch } from '../../coordination/watch/shared-events.ts';
import { FLAG_STAT } from '../../coordination/watch/watch-spec.ts';
import { eventLoopBudget } from './event-loop-budget.ts';

/** The binary size of the events that one step converts, in a few milliseconds. */
const STEP_BYTES = 32 * 1024;
/** Converting a byte takes about as long as sending this many. */
const CONVERSION_COST = 8;
/** The names and quotes of JSON add at least this much to an event, and to its stat. */
const EVENT_EXTRA_BYTES = 28;
const STAT_EXTRA_BYTES = 80;
const EVENTS_START = '"events":[';

const FRAMES = new WeakMap<Uint8Array, Buffer>();
const BATCHES = new WeakMap<EncodedBatch, Promise<Buffer>>();
const WATCH_FRAMES = new WeakMap<EncodedBatch, Buffer>();

/** A lower bound of a batch's size in JSON, which needs no conversion. */
export function jsonBytesMin({ body, count, flags }: EventBatch): number {
  return body.byteLength + count * (EVENT_EXTRA_BYTES + ((flags & FLAG_STAT) === 0 ? 0 : STAT_EXTRA_BYTES));
}

/** Whether `jsonFrames` has the result for these frames already. */
export function isConverted(frames: Uint8Array): boolean {
  return FRAMES.has(frames);
}

/** Converts one or more consecutive frames. */
export function jsonFrames(schema: DescMessage, frames: Uint8Array): Buffer {
  let json = FRAMES.get(frames);
  if (json !== undefined) return json;
  const view = new DataView(frames.buffer, frames.byteOffset, frames.byteLength);
  const converted: Buffer[] = [];
  for (let at = 0; at < frames.byteLength;) {
    const start = at + FRAME_HEAD_BYTES;
    at = start + view.getUint32(at + 1);
    converted.push(frameOf([Buffer.from(toJsonString(schema, fromBinary(schema, frames.subarray(start, at))))]));
  }
  json = converted.length === 1 ? converted[0]! : unpooled(Buffer.concat(converted));
  FRAMES.set(frames, json);
  return json;
}

/**
 * Converts a large batch over several turns of the event loop. Returns a function that builds the
 * frame of a `WatchResponse` or an `AttachResponse` with it.
 */
export async function jsonBatchFrame(
  schema: DescMessage,
  batch: EncodedBatch,
  ids: readonly number[],
): Promise<() => Buffer> {
  const fields = await BATCHES.getOrInsertComputed(batch, convertBatch);
  return () => {
    if (schema.typeName !== WatchResponseSchema.typeName) {
      const watchIds = ids.length === 0 ? '' : `"watchIds":[${ids.join()}],`;
      return frameOf([Buffer.from(`{"events":[{${watchIds}`), fields, Buffer.from('}]}')]);
    }
    const frame = WATCH_FRAMES.get(batch) ?? frameOf([Buffer.from('{"batch":{'), fields, Buffer.from('}}')]);
    WATCH_FRAMES.set(batch, frame);
    return frame;
  };
}

/** Returns the fields of a batch without their braces. Only a batch of events has several steps. */
async function convertBatch({ body }: EncodedBatch): Promise<Buffer> {
  const pieces: Buffer[] = [];
  const reader = new BinaryReader(body);
  while (reader.pos < reader.len) {
    await eventLoopBudget.take(STEP_BYTES * CONVERSION_COST);
    const start = reader.pos;
    while (reader.pos < reader.len && reader.pos - start < STEP_BYTES) reader.skip(reader.tag()[1]);
    const step = fromBinary(WatchBatchSchema, body.subarray(start, reader.pos));
    let text = toJsonString(WatchBatchSchema, step).slice(1, -1);
    // The steps continue one array, which is the last field.
    if (start > 0) text = `,${text.slice(EVENTS_START.length)}`;
    pieces.push(Buffer.from(reader.pos < reader.len ? text.slice(0, -1) : text));
  }
  return unpooled(Buffer.concat(pieces));
}

function frameOf(parts: readonly Buffer[]): Buffer {
  const frame = Buffer.concat([Buffer.alloc(FRAME_HEAD_BYTES), ...parts]);
  writeFrameHead(frame, FRAME_MESSAGE, frame.byteLength - FRAME_HEAD_BYTES);
  return unpooled(frame);
}
