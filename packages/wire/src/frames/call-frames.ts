import { ByteWriter } from '../encoding/byte-writer.ts';
import { Cursor } from '../encoding/cursor.ts';
import { countCodePoints, readUtf8 } from '../encoding/utf8.ts';

/**
 * The framing of direct connections, on which zkl's own clients send calls over plain TCP to avoid
 * the cost of HTTP/2. See docs/internals/wire-protocols.md.
 *
 * A frame is one byte for its kind, its length as a big-endian uint32, and the payload. gRPC frames
 * messages in the same way, so the same bytes work with both protocols. Other numbers are varints,
 * and strings are length-prefixed UTF-8.
 */

/**
 * The first bytes that a client sends: 0x89 "ZKLCALL". The first byte cannot start HTTP, TLS or
 * ZooKeeper's protocol, so all can share one port.
 */
export const CALL_MAGIC: Uint8Array = /* @__PURE__ */ new Uint8Array([0x89, 0x5a, 0x4b, 0x4c, 0x43, 0x41, 0x4c, 0x4c]);
/**
 * The server's response to CALL_MAGIC: 0x89 "ZKLHERE". It differs from it, so that an echo service
 * is not mistaken for a server.
 */
export const CALL_GREETING: Uint8Array = /* @__PURE__ */ new Uint8Array([
  0x89, 0x5a, 0x4b, 0x4c, 0x48, 0x45, 0x52, 0x45,
]);

/** A message of the call that the sender selected last. */
export const FRAME_MESSAGE = 0x00;
/** From the client: starts a call and selects it. */
export const FRAME_CALL = 0x10;
/** Selects the call that the following messages belong to. */
export const FRAME_SELECT = 0x11;
/** From the client: finishes sending on a call, or cancels it. */
export const FRAME_CLOSE = 0x12;
/** From the server: a call has finished. */
export const FRAME_END = 0x13;
/** A heartbeat. The receiver returns the same number in a FRAME_PONG. */
export const FRAME_PING = 0x14;
export const FRAME_PONG = 0x15;
/** From the server: it accepts no new calls on this connection. */
export const FRAME_GOING = 0x16;

/** The number in a server's ping if more of an incomplete message has arrived since the last. */
export const PING_RECEIVING = 1;

/** The size of a frame header: the kind and the length. */
export const FRAME_HEAD_BYTES = 5;

const PATH_BYTES_MAX = 256;
/** A longer text of an error is cut off. */
const MESSAGE_CHARS_MAX = 2_048;
const UINT32_MAX = 0xffff_ffff;

/** The payload of FRAME_CALL. */
export interface CallStart {
  /** From 1 to 2^32 - 1, and unique among the open calls of the connection. */
  readonly id: number;
  /**
   * How long the client waits for the response. Undefined, or more than 49 days, means no limit.
   */
  readonly timeoutMs: number | undefined;
  /** The method, such as `/zkl.v1.ZnodeService/Create`. */
  readonly path: string;
}

/** The payload of FRAME_END: whether a call succeeded or failed. */
export interface CallEnd {
  readonly id: number;
  readonly refusal: CallRefusal | undefined;
}

/** Why a call failed. */
export interface CallRefusal {
  /** The name of the Connect code, such as `not_found` or `unavailable`. */
  readonly code: string;
  readonly message: string;
  /** An encoded zkl.v1.ErrorDetail, or empty. */
  readonly detail: Uint8Array;
}

/** A frame of this kind around what the writer is told. */
function frame(kind: number, write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(64);
  writer.u8(kind);
  writer.u32(0);
  write(writer);
  const bytes = writer.bytes.subarray(0, writer.length);
  writeFrameHead(bytes, kind, bytes.length - FRAME_HEAD_BYTES);
  return bytes;
}

/** Writes a frame header at the start of `bytes`. */
export function writeFrameHead(bytes: Uint8Array, kind: number, length: number): void {
  bytes[0] = kind;
  bytes[1] = length >>> 24;
  bytes[2] = length >>> 16;
  bytes[3] = length >>> 8;
  bytes[4] = length;
}

export function encodeCallStart({ id, timeoutMs, path }: CallStart): Uint8Array {
  const whole = Math.ceil(timeoutMs ?? 0);
  return frame(FRAME_CALL, (writer) => {
    writer.varint(id);
    // A limit that is over, or nearly, is one all the same: 0 is none.
    writer.varint(timeoutMs === undefined || whole > UINT32_MAX ? 0 : Math.max(1, whole));
    writer.text(path);
  });
}

/** Returns undefined if the payload is malformed. */
export function decodeCallStart(payload: Uint8Array): CallStart | undefined {
  const cursor = cursorOf(payload);
  const id = cursor.uint32();
  const timeoutMs = cursor.uint32();
  const path = textOf(cursor, PATH_BYTES_MAX);
  if (!cursor.done || id === 0) return undefined;
  return { id, timeoutMs: timeoutMs === 0 ? undefined : timeoutMs, path };
}

export function encodeSelect(id: number): Uint8Array {
  return frame(FRAME_SELECT, (writer) => writer.varint(id));
}

/** Returns the call id, or undefined if the payload is malformed. */
export function decodeSelect(payload: Uint8Array): number | undefined {
  const cursor = cursorOf(payload);
  const id = cursor.uint32();
  return cursor.done && id !== 0 ? id : undefined;
}

/** If `gaveUp` is true, the call is cancelled. Otherwise the client has only finished sending. */
export function encodeClose(id: number, gaveUp: boolean): Uint8Array {
  return frame(FRAME_CLOSE, (writer) => {
    writer.varint(id);
    writer.u8(gaveUp ? 1 : 0);
  });
}

/** Returns undefined if the payload is malformed. */
export function decodeClose(payload: Uint8Array): { readonly id: number; readonly gaveUp: boolean } | undefined {
  const cursor = cursorOf(payload);
  const id = cursor.uint32();
  const gaveUp = cursor.flag();
  return cursor.done && id !== 0 ? { id, gaveUp } : undefined;
}

export function encodeCallEnd({ id, refusal }: CallEnd): Uint8Array {
  return frame(FRAME_END, (writer) => {
    writer.varint(id);
    writer.u8(refusal === undefined ? 0 : 1);
    if (refusal === undefined) return;
    writer.text(refusal.code);
    writer.text(refusal.message.slice(0, MESSAGE_CHARS_MAX));
    writer.varint(refusal.detail.length);
    writer.raw(refusal.detail);
  });
}

/** Returns undefined if the payload is malformed. */
export function decodeCallEnd(payload: Uint8Array): CallEnd | undefined {
  const cursor = cursorOf(payload);
  const id = cursor.uint32();
  if (!cursor.flag()) return cursor.done && id !== 0 ? { id, refusal: undefined } : undefined;
  const code = textOf(cursor, payload.length);
  const message = textOf(cursor, payload.length);
  const length = cursor.count(1);
  const start = cursor.skip(length);
  if (!cursor.done || id === 0) return undefined;
  return { id, refusal: { code, message, detail: payload.subarray(start, start + length) } };
}

/** Encodes a ping or a pong. `number` may be any uint32. */
export function encodePing(kind: typeof FRAME_PING | typeof FRAME_PONG, number: number): Uint8Array {
  return frame(kind, (writer) => writer.varint(number));
}

/** Returns the number of a ping or a pong, or undefined if the payload is malformed. */
export function decodePing(payload: Uint8Array): number | undefined {
  const cursor = cursorOf(payload);
  const number = cursor.uint32();
  return cursor.done ? number : undefined;
}

/** Encodes the notice that the server accepts no new calls on this connection. */
export function encodeGoing(): Uint8Array {
  return frame(FRAME_GOING, () => undefined);
}

function cursorOf(payload: Uint8Array): Cursor {
  const cursor = new Cursor();
  cursor.reset(payload, 0, payload.length);
  return cursor;
}

function textOf(cursor: Cursor, bytesMax: number): string {
  const length = cursor.count(1);
  const start = cursor.skip(length);
  if (cursor.failed || length > bytesMax || countCodePoints(cursor.bytes, start, start + length) < 0) {
    cursor.fail();
    return '';
  }
  return readUtf8(cursor.bytes, start, start + length);
}
