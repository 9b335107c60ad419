import { crc32 } from 'node:zlib';
import type { Zxid } from '@zkl/consensus';
import { FRAME_FIXED_BYTES, FRAME_LENGTH_BYTES } from './frame.ts';

const SLAB_BYTES = 64 * 1024;
/**
 * `tail` copies buffers up to this size into the slab, and passes larger ones to the socket without
 * copying.
 */
const COPY_BYTES_MAX = 4_096;
const HEAD_BYTES = FRAME_LENGTH_BYTES + FRAME_FIXED_BYTES;
const TWO_TO_32 = 0x1_0000_0000;

/**
 * Encodes consecutive frames into large shared buffers (slabs), so that many frames need few socket
 * writes.
 *
 * For each frame, call `open`, write the fields, call `seal`, and optionally append bytes with
 * `tail`. A number that does not fit its field throws a `RangeError`; call `abandon` to drop the
 * partial frame.
 */
export class FrameWriter {
  #slab: Buffer = EMPTY;
  /** The slab's bytes from `#from` to `#at` are encoded but not yet moved to `#chunks`. */
  #from = 0;
  #at = 0;
  #start = 0;
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;

  /** The number of encoded bytes that the next `take` will return. */
  get queuedBytes(): number {
    return this.#chunkBytes + this.#at - this.#from;
  }

  /** Starts a frame and reserves `fieldBytes` bytes for its fields. */
  open(kind: number, fieldBytes: number): void {
    this.#reserve(HEAD_BYTES + fieldBytes);
    this.#start = this.#at;
    this.#slab[this.#start + HEAD_BYTES - 1] = kind;
    this.#at += HEAD_BYTES;
  }

  u8(value: number): void {
    this.#at = this.#slab.writeUInt8(value, this.#at);
  }

  u16(value: number): void {
    this.#at = this.#slab.writeUInt16LE(value, this.#at);
  }

  u32(value: number): void {
    this.#at = this.#slab.writeUInt32LE(value, this.#at);
  }

  zxid({ epoch, counter }: Zxid): void {
    this.u32(epoch);
    this.u32(counter);
  }

  /** Writes an unsigned integer of at most 2^53 - 1 as a 64-bit field. */
  u53(value: number): void {
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`${value} is not an unsigned 53-bit integer`);
    this.#at = this.#slab.writeUInt32LE(value % TWO_TO_32, this.#at);
    this.#at = this.#slab.writeUInt32LE(Math.floor(value / TWO_TO_32), this.#at);
  }

  /** Writes raw bytes, without a length prefix. */
  bytes(value: Uint8Array): void {
    this.#slab.set(value, this.#at);
    this.#at += value.byteLength;
  }

  /**
   * Completes the frame by filling in its length and checksum. The caller must then append
   * `tailBytes` more bytes with `tail`; the checksum does not cover those.
   */
  seal(tailBytes: number): void {
    const start = this.#start;
    const crcAt = start + FRAME_LENGTH_BYTES;
    const length = this.#at - crcAt + tailBytes;
    this.#slab.writeUInt32LE(length, start);
    this.#slab.writeUInt32LE(crc32(this.#slab.subarray(crcAt + 4, this.#at), length), crcAt);
  }

  /**
   * Appends bytes to the frame that was just sealed. Large buffers are not copied, so they must not
   * be modified until they are sent.
   */
  tail(value: Uint8Array): void {
    if (value.byteLength <= COPY_BYTES_MAX) {
      this.#reserve(value.byteLength);
      this.bytes(value);
      return;
    }
    this.#cut();
    this.#chunks.push(value);
    this.#chunkBytes += value.byteLength;
  }

  /** Discards a frame that was opened but not sealed. */
  abandon(): void {
    this.#at = this.#start;
  }

  /** Removes and returns all encoded bytes, in order. */
  take(): readonly Uint8Array[] {
    this.#cut();
    const chunks = this.#chunks;
    this.#chunks = [];
    this.#chunkBytes = 0;
    return chunks;
  }

  #cut(): void {
    if (this.#at === this.#from) return;
    this.#chunks.push(this.#slab.subarray(this.#from, this.#at));
    this.#chunkBytes += this.#at - this.#from;
    this.#from = this.#at;
  }

  /**
   * Ensures that `bytes` contiguous bytes are free, allocating a new slab if needed. A full slab is
   * never reused, because the socket may not have sent it yet.
   */
  #reserve(bytes: number): void {
    if (this.#slab.byteLength - this.#at >= bytes) return;
    this.#cut();
    this.#slab = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, bytes));
    this.#from = 0;
    this.#at = 0;
  }
}

const EMPTY = Buffer.alloc(0);
