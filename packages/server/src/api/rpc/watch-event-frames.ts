// Puts encoded watch batches into the frames of `AttachResponse` and `WatchResponse` messages,
// without encoding them again.
import { FRAME_HEAD_BYTES } from '@zkl/wire';
import { unpooled } from '../../base/unpooled.ts';
import type { StepEvents } from '../../coordination/stream/watch-event-buffer.ts';
import type { EncodedBatch } from '../../coordination/watch/shared-events.ts';
import type { RpcStream } from './rpc-stream.ts';

/**
 * Protobuf tags (field number and wire type 2, length-delimited). `AttachResponse.events` and
 * `WatchResponse.batch` have the same one.
 */
const BATCH_TAG = (2 << 3) | 2;
const IDS_TAG = (1 << 3) | 2;

/**
 * Events of at least this size are sent as separate frames whose bytes all streams share. Otherwise
 * every slow reader would hold its own copy.
 */
export const SHARED_BYTES_MIN = 16 * 1024;

const NO_BYTES = new Uint8Array(0);

type Events = Pick<StepEvents, 'batches'> & { readonly ids: readonly number[] };

/** The last frame that was built for a batch or an array of batches, as long as that exists. */
const FRAMES = new WeakMap<object, { readonly ids: readonly number[]; readonly frame: Buffer }>();

/** The frames that were last joined, by the first of them. */
const JOINED = new WeakMap<Uint8Array, { readonly frames: readonly Uint8Array[]; readonly joined: Buffer }>();

/**
 * Builds one message with these batches.
 *
 * @param rest - The other fields of the message, encoded.
 */
export function eventsFrame(events: readonly Events[], rest: Uint8Array = NO_BYTES): Buffer {
  let messageBytes = rest.byteLength;
  for (const { batches, ids } of events) {
    const idBytes = idBytesOf(ids);
    for (const { body } of batches) messageBytes += fieldBytes(batchBytesOf(body, idBytes));
  }
  const frame = beginFrame(messageBytes, messageBytes);
  let at = FRAME_HEAD_BYTES;
  for (const { batches, ids } of events) {
    for (const { body } of batches) {
      at = putBatchHead(frame, at, body, ids);
      frame.set(body, at);
      at += body.byteLength;
    }
  }
  frame.set(rest, at);
  return frame;
}

/**
 * Like `eventsFrame`, but consecutive streams get the same bytes if their watches have the same
 * ids, which is typical for instances of one application.
 */
export function sharedFrame(events: Events, key: object = events.batches): Buffer {
  const known = FRAMES.get(key);
  if (known !== undefined && areSame(known.ids, events.ids)) return known.frame;
  const frame = eventsFrame([events]);
  FRAMES.set(key, { ids: events.ids, frame });
  return frame;
}

/** Builds a whole message with one batch. */
export function batchFrame(batch: EncodedBatch, ids: readonly number[]): Buffer {
  return sharedFrame({ batches: [batch], ids }, batch);
}

/** Builds the start of a message with one batch. The batch's `body` completes it. */
export function batchFrameHead({ body }: EncodedBatch, ids: readonly number[]): Buffer {
  const messageBytes = fieldBytes(batchBytesOf(body, idBytesOf(ids)));
  const head = beginFrame(messageBytes, messageBytes - body.byteLength);
  putBatchHead(head, FRAME_HEAD_BYTES, body, ids);
  return head;
}

/** Sends a large batch as a message of its own, without a copy if the transport can. */
export function sendBatch(
  rpc: RpcStream,
  batch: EncodedBatch,
  ids: readonly number[],
  isCharged: boolean = false,
): void {
  if (rpc.sendBatch === undefined) rpc.send(batchFrame(batch, ids));
  else rpc.sendBatch(batch, ids, isCharged);
}

/** Sends shared frames in order. Consecutive small ones take one write. */
export function sendFrames(rpc: RpcStream, frames: readonly Uint8Array[]): void {
  for (let from = 0, to = 0; from < frames.length; from = to) {
    if (rpc.joinsFrames !== true) while (to < frames.length && frames[to]!.byteLength < SHARED_BYTES_MIN) to += 1;
    to = Math.max(to, from + 1);
    rpc.send(to === from + 1 ? frames[from]! : joinFrames(frames.slice(from, to)));
  }
}

/** Calls that have waited for the same events get the same bytes. */
function joinFrames(frames: readonly Uint8Array[]): Buffer {
  const known = JOINED.get(frames[0]!);
  if (known !== undefined && areSame(known.frames, frames)) return known.joined;
  const joined = unpooled(Buffer.concat(frames));
  JOINED.set(frames[0]!, { frames, joined });
  return joined;
}

/** Whether a batch is worth a message of its own. */
export function isLarge({ body }: EncodedBatch): boolean {
  return body.byteLength >= SHARED_BYTES_MIN;
}

/** A frame can wait long for a slow reader, so it is not taken from the pool: see `unpooled`. */
function beginFrame(messageBytes: number, allocatedBytes: number): Buffer {
  const frame = Buffer.allocUnsafeSlow(FRAME_HEAD_BYTES + allocatedBytes);
  frame[0] = 0;
  frame.writeUInt32BE(messageBytes, 1);
  return frame;
}

/** Writes what precedes the body of a batch at offset `from`, and returns the offset after it. */
function putBatchHead(frame: Buffer, from: number, body: Uint8Array, ids: readonly number[]): number {
  const idBytes = idBytesOf(ids);
  frame[from] = BATCH_TAG;
  let at = putVarint(frame, from + 1, batchBytesOf(body, idBytes));
  if (idBytes === 0) return at;
  frame[at] = IDS_TAG;
  at = putVarint(frame, at + 1, idBytes);
  for (const id of ids) at = putVarint(frame, at, id);
  return at;
}

function batchBytesOf(body: Uint8Array, idBytes: number): number {
  return (idBytes === 0 ? 0 : fieldBytes(idBytes)) + body.byteLength;
}

function fieldBytes(contentBytes: number): number {
  return 1 + varintBytes(contentBytes) + contentBytes;
}

function idBytesOf(ids: readonly number[]): number {
  let bytes = 0;
  for (const id of ids) bytes += varintBytes(id);
  return bytes;
}

function areSame<Item>(some: readonly Item[], others: readonly Item[]): boolean {
  return some.length === others.length && some.every((item, index) => item === others[index]);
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
