import { FRAME_HEAD_BYTES } from './call-frames.js';

const NOTHING = new Uint8Array(0);

/**
 * Splits a byte stream into frames, however the stream was chunked. A frame is one byte for its
 * kind, its length as a big-endian uint32, and the payload. Chunks are joined only once, when a
 * frame is complete, and a frame within a single chunk is returned as a view of it.
 */
export class FrameCutter {
  readonly #bytesMax: number;
  /** The kind of the current frame, set by `next`. */
  kind = 0;
  payload: Uint8Array = NOTHING;
  /** Set if the next frame exceeds the limit. Nothing after it can be read. */
  isTooLarge = false;
  /** What is looked at, and from where; and what came after it. */
  #bytes: Uint8Array = NOTHING;
  #at = 0;
  #more: Uint8Array[] = [];
  #moreBytes = 0;
  /** How many bytes there must be before anything can be done. */
  #wanted = FRAME_HEAD_BYTES;

  /** @param bytesMax - The maximum size of a payload. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** After `next` has returned false: the number of buffered bytes of an incomplete frame. */
  get held(): number {
    return this.#bytes.byteLength - this.#at + this.#moreBytes;
  }

  /** Adds the next chunk, which the caller must not modify afterwards. */
  push(chunk: Uint8Array): void {
    if (this.#at === this.#bytes.byteLength && this.#moreBytes === 0) {
      this.#bytes = chunk;
      this.#at = 0;
    } else {
      this.#more.push(chunk);
      this.#moreBytes += chunk.byteLength;
    }
  }

  /** Advances to the next frame. Returns false if no complete frame is buffered. */
  next(): boolean {
    if (this.isTooLarge || this.held < this.#wanted) {
      // What it was a view of is not kept for its sake.
      this.payload = NOTHING;
      return false;
    }
    if (this.#bytes.byteLength - this.#at < this.#wanted) this.#join();
    const bytes = this.#bytes;
    const at = this.#at;
    // Four bytes, of which the first may make the number negative.
    const length = ((bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!) >>> 0;
    if (length > this.#bytesMax) {
      this.isTooLarge = true;
      return false;
    }
    const start = at + FRAME_HEAD_BYTES;
    if (this.held < FRAME_HEAD_BYTES + length) {
      this.#wanted = FRAME_HEAD_BYTES + length;
      return false;
    }
    if (bytes.byteLength < start + length) {
      this.#wanted = FRAME_HEAD_BYTES + length;
      return this.next();
    }
    this.#wanted = FRAME_HEAD_BYTES;
    this.kind = bytes[at]!;
    this.payload = bytes.subarray(start, start + length);
    this.#at = start + length;
    if (this.#at === bytes.byteLength) this.#goOn();
    return true;
  }

  /**
   * The bytes that were looked at are used up: the next piece, if there is one, takes their place.
   */
  #goOn(): void {
    this.#bytes = this.#more.shift() ?? NOTHING;
    this.#at = 0;
    this.#moreBytes -= this.#bytes.byteLength;
  }

  #join(): void {
    const joined = new Uint8Array(this.held);
    joined.set(this.#bytes.subarray(this.#at));
    let at = this.#bytes.byteLength - this.#at;
    for (const piece of this.#more) {
      joined.set(piece, at);
      at += piece.byteLength;
    }
    this.#bytes = joined;
    this.#at = 0;
    this.#more = [];
    this.#moreBytes = 0;
  }
}
