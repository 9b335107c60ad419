import { toBinary } from '@bufbuild/protobuf';
import { WatchBatchSchema } from '@zkl/protocol';
import type { EventBatch } from '../../coordination/watch/shared-events.js';
import { eventsToProto } from '../../coordination/watch/watch-messages.js';
import { PREFIX_BYTES } from './grpc-body.js';

/**
 * Protobuf tags (field number and wire type 2, length-delimited) of `AttachResponse.events` and
 * `WatchBatch.watch_ids`.
 */
const EVENTS_TAG = (2 << 3) | 2;
const IDS_TAG = (1 << 3) | 2;

/** The cached encodings of an event batch, kept for as long as the batch is referenced. */
interface Encoded {
  /** The encoded `WatchBatch` without its `watch_ids`. */
  readonly body: Uint8Array;
  /** The watch ids for which `frame` was last built. */
  ids: readonly number[];
  frame: Buffer | undefined;
}

const ENCODED = new WeakMap<EventBatch, Encoded>();

/**
 * Encodes an `AttachResponse` with exactly one event batch as a gRPC frame, byte for byte as the
 * generated code would.
 *
 * A change that goes to many streams is encoded only once. The whole frame is reused too if
 * consecutive streams have the same watch ids, which is typical for instances of one application.
 *
 * @param ids - The ids of the stream's watches that match the batch; at least one.
 */
export function eventsFrame(batch: EventBatch, ids: readonly number[]): Uint8Array {
  let encoded = ENCODED.get(batch);
  if (encoded === undefined) {
    encoded = { body: toBinary(WatchBatchSchema, eventsToProto(batch, [])), ids: [], frame: undefined };
    ENCODED.set(batch, encoded);
  }
  if (encoded.frame === undefined || !areSame(encoded.ids, ids)) {
    encoded.ids = ids;
    encoded.frame = frameOf(encoded.body, ids);
  }
  return encoded.frame;
}

function frameOf(body: Uint8Array, ids: readonly number[]): Buffer {
  let idBytes = 0;
  for (const id of ids) idBytes += varintBytes(id);
  const batchBytes = 1 + varintBytes(idBytes) + idBytes + body.byteLength;
  const messageBytes = 1 + varintBytes(batchBytes) + batchBytes;
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + messageBytes);
  frame[0] = 0;
  frame.writeUInt32BE(messageBytes, 1);
  frame[PREFIX_BYTES] = EVENTS_TAG;
  let at = putVarint(frame, PREFIX_BYTES + 1, batchBytes);
  frame[at] = IDS_TAG;
  at = putVarint(frame, at + 1, idBytes);
  for (const id of ids) at = putVarint(frame, at, id);
  frame.set(body, at);
  return frame;
}

function areSame(some: readonly number[], others: readonly number[]): boolean {
  return some.length === others.length && some.every((id, index) => id === others[index]);
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest >>>= 7) bytes += 1;
  return bytes;
}

/** Writes a varint at offset `from`, and returns the offset after it. */
function putVarint(frame: Buffer, from: number, value: number): number {
  let at = from;
  let rest = value >>> 0;
  for (; rest >= 0x80; rest >>>= 7) frame[at++] = (rest & 0x7f) | 0x80;
  frame[at++] = rest;
  return at;
}
