import { Readable } from 'node:stream';

/** Unread chunks that all streams together may hold, in about 16 MiB of heap. */
const CHUNKS_MAX = 131_072;
/** The chunks are counted again after this many were added to a backlog. */
const CHUNKS_PER_COUNT = 16_384;

/**
 * Limits the chunks that wait in HTTP/2 streams which the server is not reading. node:http2 buffers
 * one object for each DATA frame, and flow control counts only their bytes, so a window of 1 MiB
 * that is sent byte by byte takes over 100 MiB of heap.
 */
export class UnreadChunks<Stream extends Readable> {
  readonly #onExcess: (stream: Stream) => void;
  readonly #backlogged = new Set<Stream>();
  readonly #push: Readable['push'];
  #added = 0;

  /** @param onExcess - Must close the stream. It is called for the largest backlog first. */
  constructor(onExcess: (stream: Stream) => void) {
    this.#onExcess = onExcess;
    const onBacklog = (stream: Stream): void => {
      this.#backlogged.add(stream);
      if (++this.#added % CHUNKS_PER_COUNT === 0) this.#count();
    };
    this.#push = function (this: Stream, chunk, encoding) {
      if (chunk !== null && this.readableLength > 0) onBacklog(this);
      return Readable.prototype.push.call(this, chunk, encoding);
    };
  }

  /** Wraps the stream's `push`, because a stream that is not being read emits no event for data. */
  watch(stream: Stream): void {
    stream.push = this.#push;
  }

  /** Must be called when a watched stream closes. */
  forget(stream: Stream): void {
    this.#backlogged.delete(stream);
  }

  #count(): void {
    for (const stream of this.#backlogged) if (stream.readableLength === 0) this.forget(stream);
    const streams = [...this.#backlogged].sort((a, b) => chunksOf(b) - chunksOf(a));
    let chunks = streams.reduce((sum, stream) => sum + chunksOf(stream), 0);
    for (const stream of streams) {
      if (chunks <= CHUNKS_MAX) return;
      chunks -= chunksOf(stream);
      this.#onExcess(stream);
    }
  }
}

/** `readableBuffer` is documented, but missing from the type declarations of Node.js. */
function chunksOf(stream: Readable): number {
  return (stream as Readable & { readableBuffer: { length: number } }).readableBuffer.length;
}
