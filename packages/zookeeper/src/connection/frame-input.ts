import { JuteReader } from '../jute.ts';
import { OP } from '../protocol.ts';

const NO_BYTES = Buffer.alloc(0);
/** Every request has an xid and an operation code. */
const FRAME_BYTES_MIN = 8;

/**
 * Splits a byte stream into length-prefixed frames. A frame within one chunk is not copied. Other
 * chunks are copied into one buffer, because a chunk of one byte takes a hundred in memory.
 */
export class FrameInput {
  /** Reads the frame that `next` found. Views that it returns stay valid. */
  readonly frame = new JuteReader();
  /** The unread bytes are those from `#at` to `#end`. */
  #bytes: Buffer = NO_BYTES;
  #at = 0;
  #end = 0;

  get bufferedBytes(): number {
    return this.#end - this.#at;
  }

  /** Adds a chunk, which the caller must not modify afterwards. */
  push(chunk: Buffer): void {
    const buffered = this.bufferedBytes;
    if (buffered === 0) return this.#use(chunk, chunk.length);
    // Never overwrite bytes before `#end`: queued requests hold views of them.
    if (this.#end + chunk.length > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(buffered + chunk.length, 2 * buffered));
      this.#bytes.copy(larger, 0, this.#at, this.#end);
      this.#use(larger, buffered);
    }
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /**
   * Advances to the next frame. After `tooShort` or `tooLong`, the rest of the stream cannot be
   * read.
   *
   * @param watchesBytesMax - A higher limit for a request that restores watches.
   */
  next(frameBytesMax: number, watchesBytesMax = 0): 'frame' | 'incomplete' | 'tooShort' | 'tooLong' {
    const { frame } = this;
    const length = this.bufferedBytes < 4 ? undefined : frame.reset(this.#bytes, this.#at, this.#end).int();
    if (length !== undefined && length < FRAME_BYTES_MIN) return 'tooShort';
    if (length !== undefined && length > frameBytesMax) {
      if (length > watchesBytesMax) return 'tooLong';
      const op = frame.left < FRAME_BYTES_MIN ? undefined : this.#bytes.readInt32BE(frame.at + 4);
      if (op !== undefined && op !== OP.setWatches && op !== OP.setWatches2) return 'tooLong';
    }
    if (length !== undefined && length <= frame.left) {
      this.#at = frame.end = frame.at + length;
      return 'frame';
    }
    // An idle connection must not keep the buffer of its last frame.
    frame.reset();
    if (this.bufferedBytes === 0) this.#use(NO_BYTES, 0);
    return 'incomplete';
  }

  clear(): void {
    this.frame.reset();
    this.#use(NO_BYTES, 0);
  }

  #use(bytes: Buffer, end: number): void {
    this.#bytes = bytes;
    this.#at = 0;
    this.#end = end;
  }
}
