import { FRAME_FIXED_BYTES, FRAME_LENGTH_BYTES } from './frame.ts';
import { PeerError } from '../peer-error.ts';

/**
 * The most memory allocated up front for an incomplete frame. The buffer grows only as the frame's
 * bytes arrive.
 */
const FIRST_BYTES_MAX = 256 * 1024;
/** The factor by which the buffer of an incomplete frame grows when it is full. */
const GROWTH = 8;

/**
 * Splits a socket's byte stream into frames. After each `push`, call `next` until it returns
 * undefined.
 *
 * A frame that arrives in one chunk is not copied. A frame that spans chunks is assembled in a
 * buffer that grows as data arrives, so a peer cannot exhaust memory just by announcing a large
 * length.
 */
export class FrameReader {
  /** The largest accepted frame length. It is raised once the peer has authenticated. */
  bytesMax: number;
  #chunk: Buffer = EMPTY;
  #at = 0;
  #partial: Buffer | undefined;
  #filled = 0;
  /** The total length of the incomplete frame in `#partial`. */
  #length = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  /** How much of an incomplete frame has arrived. */
  get partialBytes(): number {
    return this.#partial === undefined ? 0 : this.#filled;
  }

  /**
   * Adds a chunk from the socket. It is not copied, so the caller must not modify it afterwards.
   */
  push(chunk: Buffer): void {
    this.#chunk = this.#at === this.#chunk.byteLength ? chunk : Buffer.concat([this.#chunk.subarray(this.#at), chunk]);
    this.#at = 0;
  }

  /**
   * Returns the next frame without its length prefix, or undefined if more data is needed. Throws a
   * `PeerError` if the length is too large or too small.
   */
  next(): Buffer | undefined {
    if (this.#partial !== undefined) return this.#fill(this.#partial);
    const available = this.#chunk.byteLength - this.#at;
    if (available < FRAME_LENGTH_BYTES) return undefined;
    const length = this.#chunk.readUInt32LE(this.#at);
    if (length > this.bytesMax) {
      throw new PeerError(
        'FRAME_TOO_LARGE',
        `a peer frame of ${length} bytes exceeds the limit of ${this.bytesMax} bytes`,
      );
    }
    if (length < FRAME_FIXED_BYTES)
      throw new PeerError('MALFORMED_FRAME', `a peer frame of ${length} bytes is shorter than a frame header`);
    this.#at += FRAME_LENGTH_BYTES;
    if (available - FRAME_LENGTH_BYTES >= length) {
      this.#at += length;
      return this.#chunk.subarray(this.#at - length, this.#at);
    }
    this.#partial = Buffer.allocUnsafeSlow(Math.min(length, FIRST_BYTES_MAX));
    this.#filled = 0;
    this.#length = length;
    return this.#fill(this.#partial);
  }

  #fill(partial: Buffer): Buffer | undefined {
    const wanted = Math.min(this.#length, this.#filled + this.#chunk.byteLength - this.#at);
    const target = wanted > partial.byteLength ? this.#grow(partial, wanted) : partial;
    const copied = this.#chunk.copy(target, this.#filled, this.#at, this.#at + wanted - this.#filled);
    this.#filled += copied;
    this.#at += copied;
    if (this.#filled < this.#length) return undefined;
    this.#partial = undefined;
    return target;
  }

  /**
   * Enlarges the buffer of an incomplete frame. The growth factor is large so that most frames need
   * at most one reallocation, and few bytes are copied twice.
   */
  #grow(partial: Buffer, wanted: number): Buffer {
    const larger = Buffer.allocUnsafeSlow(Math.min(this.#length, Math.max(wanted, partial.byteLength * GROWTH)));
    partial.copy(larger, 0, 0, this.#filled);
    this.#partial = larger;
    return larger;
  }
}

const EMPTY = Buffer.alloc(0);
