import { FRAME_HEAD_BYTES } from './call-frames.js';

const NOTHING = new Uint8Array(0);

/**
 * Splits a byte stream into frames, however the stream was chunked. A frame is one byte for its
 * kind, its length as a big-endian uint32, and the payload. A frame within a single chunk is
 * returned as a view of it. Other chunks are copied into one buffer instead of being kept, because
 * a chunk of one byte takes a hundred in memory.
 */
export class FrameCutter {
  readonly #bytesMax: number;
  /** The kind of the current frame, set by `next`. */
  kind = 0;
  payload: Uint8Array = NOTHING;
  /** Set if the next frame exceeds the limit. Nothing after it can be read. */
  isTooLarge = false;
  /** The unread bytes are those from `#at` to `#end`. */
  #bytes: Uint8Array = NOTHING;
  #at = 0;
  #end = 0;

  /** @param bytesMax - The maximum size of a payload. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** After `next` has returned false: the number of buffered bytes of an incomplete frame. */
  get held(): number {
    return this.#end - this.#at;
  }

  /** Adds the next chunk, which the caller must not modify afterwards. */
  push(chunk: Uint8Array): void {
    const { held } = this;
    const needed = held + chunk.byteLength;
    if (held === 0) return this.#use(chunk, needed);
    // Never overwrite bytes before `#end`: earlier payloads are views of them.
    if (this.#end + chunk.byteLength > this.#bytes.byteLength) {
      const larger = new Uint8Array(Math.max(needed, 2 * held));
      larger.set(this.#bytes.subarray(this.#at, this.#end));
      this.#use(larger, held);
    }
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.byteLength;
    return undefined;
  }

  /** Advances to the next frame. Returns false if no complete frame is buffered. */
  next(): boolean {
    // An idle connection must not keep the buffer of its last frame.
    this.payload = NOTHING;
    if (this.isTooLarge || this.held < FRAME_HEAD_BYTES) return false;
    const bytes = this.#bytes;
    const at = this.#at;
    // Four bytes, of which the first may make the number negative.
    const length = ((bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!) >>> 0;
    this.isTooLarge = length > this.#bytesMax;
    if (this.isTooLarge || this.held < FRAME_HEAD_BYTES + length) return false;
    this.#at += FRAME_HEAD_BYTES + length;
    this.kind = bytes[at]!;
    this.payload = bytes.subarray(at + FRAME_HEAD_BYTES, this.#at);
    if (this.held === 0) this.#use(NOTHING, 0);
    return true;
  }

  #use(bytes: Uint8Array, end: number): void {
    this.#bytes = bytes;
    this.#at = 0;
    this.#end = end;
  }
}
