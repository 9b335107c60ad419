import { FRAME_HEAD_BYTES } from './call-frames.ts';

const NOTHING = new Uint8Array(0);
const LARGE_CHUNK_BYTES = 8_192;

/**
 * Splits a byte stream into frames, however the stream was chunked. A frame is one byte for its
 * kind, its length as a big-endian uint32, and the payload. A frame within a single chunk is
 * returned as a view of it. Large chunks are kept until their frame is complete, so that they are
 * copied only once. Others are copied at once, because a chunk of one byte takes a hundred in
 * memory, and servers charge only `held` to their memory limit.
 */
export class FrameCutter {
  readonly #bytesMax: number;
  /** The kind of the current frame, set by `next`. */
  kind = 0;
  payload: Uint8Array = NOTHING;
  /** Set if the next frame exceeds the limit. Nothing after it can be read. */
  isTooLarge = false;
  /** The unread bytes are those from `#at` to `#end`, followed by `#chunks`. */
  #bytes: Uint8Array = NOTHING;
  #at = 0;
  #end = 0;
  readonly #chunks: Uint8Array[] = [];
  #held = 0;
  /** The size of the incomplete frame, once `next` has read its header, and otherwise 0. */
  #awaited = 0;

  /** @param bytesMax - The maximum size of a payload. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** After `next` has returned false: the number of buffered bytes of an incomplete frame. */
  get held(): number {
    return this.#held;
  }

  /** Adds the next chunk, which the caller must not modify afterwards. */
  push(chunk: Uint8Array): void {
    const { byteLength } = chunk;
    this.#held += byteLength;
    if (this.#held === byteLength) return this.#use(chunk, byteLength);
    this.#chunks.push(chunk);
    // A view keeps its whole buffer in memory.
    const isLarge = byteLength >= LARGE_CHUNK_BYTES && byteLength === chunk.buffer.byteLength;
    if (isLarge && this.#held < this.#awaited) return undefined;
    // Never overwrite bytes before `#end`: earlier payloads are views of them.
    if (this.#at + this.#held > this.#bytes.byteLength) {
      const unread = this.#bytes.subarray(this.#at, this.#end);
      this.#use(new Uint8Array(Math.max(this.#held, 2 * unread.byteLength)), unread.byteLength);
      this.#bytes.set(unread);
    }
    for (const each of this.#chunks.splice(0)) {
      this.#bytes.set(each, this.#end);
      this.#end += each.byteLength;
    }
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
    this.#awaited = FRAME_HEAD_BYTES + length;
    if (this.isTooLarge || this.held < this.#awaited) return false;
    this.#at += this.#awaited;
    this.#held -= this.#awaited;
    this.#awaited = 0;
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
