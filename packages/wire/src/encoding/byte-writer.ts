import type { Zxid } from '../stat.ts';
import { utf8Length, writeUtf8 } from './utf8.ts';

/** Beyond what is asked for: what ends a large part must not make the buffer grow again. */
const SPARE_BYTES = 64;
/** Its length takes one byte whatever its characters are, so it need not be counted first. */
const SHORT_TEXT_MAX = 42;

/**
 * Writes little-endian values into a growing buffer. The content is `bytes` up to `length`. Call
 * `reset` to reuse the writer.
 */
export class ByteWriter {
  bytes: Uint8Array;
  length = 0;
  #view: DataView;

  constructor(capacity = 256) {
    this.bytes = new Uint8Array(capacity);
    this.#view = new DataView(this.bytes.buffer);
  }

  reset(): void {
    this.length = 0;
  }

  /** Ensures that there is space for `count` more bytes. */
  reserve(count: number): void {
    const needed = this.length + count;
    if (needed <= this.bytes.length) return;
    const larger = new Uint8Array(Math.max(needed + SPARE_BYTES, this.bytes.length * 2));
    larger.set(this.bytes.subarray(0, this.length));
    this.bytes = larger;
    this.#view = new DataView(larger.buffer);
  }

  u8(value: number): void {
    this.reserve(1);
    this.bytes[this.length++] = value;
  }

  u32(value: number): void {
    this.reserve(4);
    this.word(value);
  }

  /** Like `u32`, but the space must already be reserved. */
  word(value: number): void {
    this.#view.setInt32(this.length, value, true);
    this.length += 4;
  }

  /** Writes an integer below 2^53 as eight bytes. */
  u53(value: number): void {
    this.u32(value | 0);
    this.u32((value / 4_294_967_296) | 0);
  }

  /** Writes an integer below 2^53 as one to eight bytes. */
  varint(value: number): void {
    this.reserve(8);
    this.length = writeVarint(value, this.bytes, this.length);
  }

  /** Writes an int32 as a zigzag varint. */
  int32(value: number): void {
    this.varint(zigzag(value));
  }

  /** Writes a zxid as two varints. */
  zxid(zxid: Zxid): void {
    this.varint(zxid.epoch);
    this.varint(zxid.counter);
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Writes a string as UTF-8, prefixed with its length in bytes as a varint. */
  text(text: string): void {
    if (text.length <= SHORT_TEXT_MAX) {
      this.reserve(1 + 3 * text.length);
      const start = this.length + 1;
      this.length = writeUtf8(text, this.bytes, start);
      this.bytes[start - 1] = this.length - start;
      return;
    }
    const length = utf8Length(text);
    this.varint(length);
    this.reserve(length);
    this.length = writeUtf8(text, this.bytes, this.length);
  }

  /**
   * Writes nullable bytes: the varint 0 for null, or else the length plus 1 followed by the bytes.
   */
  data(data: Uint8Array | null): void {
    this.varint(data === null ? 0 : data.length + 1);
    if (data !== null) this.raw(data);
  }

  /**
   * Starts a section that will be prefixed with its length as a varint. Pass the result to
   * `endPart`.
   */
  beginPart(): number {
    this.u8(0);
    return this.length;
  }

  /**
   * Finishes a section. If its length needs more than one byte, the section is moved, so write
   * large sections with a known length instead.
   */
  endPart(start: number): void {
    const length = this.length - start;
    const more = varintLength(length) - 1;
    this.reserve(more);
    if (more > 0) this.bytes.copyWithin(start + more, start, this.length);
    writeVarint(length, this.bytes, start - 1);
    this.length += more;
  }

  content(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }
}

/**
 * Reads what ByteWriter wrote. Reading past the end returns zeros and sets `failed`, so callers
 * need to check only once.
 */
export class ByteReader {
  failed = false;
  at: number;
  readonly end: number;
  readonly bytes: Uint8Array;
  readonly #view: DataView;

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  u8(): number {
    return this.#take(1) ? this.bytes[this.at - 1]! : 0;
  }

  u32(): number {
    return this.#take(4) ? this.#view.getUint32(this.at - 4, true) : 0;
  }

  i32(): number {
    return this.u32() | 0;
  }

  u53(): number {
    const low = this.u32();
    const high = this.u32();
    if (high > 0x1f_ffff) this.failed = true;
    return high * 4_294_967_296 + low;
  }

  /** Skips `count` bytes and returns the offset at which they start. */
  skip(count: number): number {
    return this.#take(count) ? this.at - count : this.at;
  }

  /** True if all bytes were consumed and no read went past the end. */
  get done(): boolean {
    return !this.failed && this.at === this.end;
  }

  #take(count: number): boolean {
    if (this.failed || count > this.end - this.at) {
      this.failed = true;
      return false;
    }
    this.at += count;
    return true;
  }
}

/** @throws RangeError if the value is not an integer that a varint can encode. */
export function checkedCount(value: number): number {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError('expected an integer from 0 to 2^53 - 1');
  return value;
}

/** Returns the encoded length of a varint: an integer from 0 to 2^53 - 1, seven bits per byte. */
function varintLength(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length++;
  return length;
}

/**
 * Writes a varint, low bits first, and returns the offset after it. It uses the shortest form,
 * the only one that readers accept, so that each value has exactly one encoding.
 */
function writeVarint(value: number, target: Uint8Array, offset: number): number {
  let at = offset;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) target[at++] = (rest % 128) | 128;
  target[at++] = rest;
  return at;
}

/** Maps an int32 to an unsigned integer, so that small values of either sign stay small. */
function zigzag(value: number): number {
  return ((value << 1) ^ (value >> 31)) >>> 0;
}
