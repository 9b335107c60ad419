// Node.js encrypts a write, however large, into one buffer outside the heap, and keeps that buffer
// until the socket closes. Each client would hold a copy of the largest response that it has ever
// received, so a TLS connection gets its output in slices, each after the previous one is sent.
//
// The slices are cut in `_write` and `_writev`, below the stream's own queue. That leaves
// `writableLength`, `drain`, `cork` and `end` as they are, and also covers what node:http and
// Connect write. A stream in front of the socket would not do: node:http2 copies all of its output
// for a socket that has no native handle.
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import type { Writable } from 'node:stream';

/** The most that a socket encrypts at once: two TLS records. */
export const SLICE_BYTES = 32 * 1024;
/** The least that an HTTP/2 stream gets of its connection's slice. */
export const SHARE_BYTES_MIN = 4 * 1024;

type Entries = { chunk: Buffer | string; encoding: BufferEncoding }[];
type Done = (error?: Error | null) => void;

/** Counts the large writes in progress on one connection, which share its slice. */
interface Sharers {
  count: number;
}

const sharersOfSessions = new WeakMap<Http2Session, Sharers>();

/** Limits what a TLS socket encrypts at once. This has no effect on HTTP/2: see `sliceStream`. */
export function sliceSocket(socket: Writable): void {
  slice(socket, { count: 0 });
}

/**
 * Does the same for a stream, if its connection has TLS. node:http2 bypasses the socket's methods,
 * and joins the pending output of all streams into one write.
 *
 * A response with a body must have `waitForTrailers`, as those of `Http2ServerResponse` do.
 * Otherwise Node.js ends the stream after the first slice of its last write.
 */
export function sliceStream(stream: ServerHttp2Stream): void {
  const { session } = stream;
  if (session?.encrypted !== true) return;
  slice(stream, sharersOfSessions.getOrInsert(session, { count: 0 }));
}

function slice(output: Writable, sharers: Sharers): void {
  const write = output._write.bind(output);
  const writev = output._writev!.bind(output);

  function writeSlices(entries: Entries, done: Done): void {
    const cutter = new SliceCutter(entries);
    sharers.count += 1;
    const next: Done = (error) => {
      if (!error && !cutter.isDone && !output.destroyed)
        return writev(cutter.take(Math.max(SHARE_BYTES_MIN, Math.floor(SLICE_BYTES / sharers.count))), next);
      sharers.count -= 1;
      done(error ?? (cutter.isDone ? null : new Error('the connection was closed during a write')));
    };
    next();
  }

  output._write = (chunk: Buffer | string, encoding, done) => {
    if (Buffer.byteLength(chunk, encoding) <= SHARE_BYTES_MIN) write(chunk, encoding, done);
    else writeSlices([{ chunk, encoding }], done);
  };
  output._writev = (entries: Entries, done) => {
    const bytes = entries.reduce((sum, { chunk, encoding }) => sum + Buffer.byteLength(chunk, encoding), 0);
    if (bytes <= SHARE_BYTES_MIN) writev(entries, done);
    else writeSlices(entries, done);
  };
}

/** Cuts the chunks of a write into slices, without copying a buffer. */
class SliceCutter {
  /** The chunks that remain, the next one last. */
  readonly #rest: Buffer[];

  constructor(entries: Entries) {
    this.#rest = entries
      .map(({ chunk, encoding }): Buffer => (typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk))
      .toReversed();
  }

  get isDone(): boolean {
    return this.#rest.length === 0;
  }

  take(bytesMax: number): Entries {
    const entries: Entries = [];
    for (let space = bytesMax; space > 0 && !this.isDone;) {
      let chunk = this.#rest.pop()!;
      if (chunk.length > space) {
        this.#rest.push(chunk.subarray(space));
        chunk = chunk.subarray(0, space);
      }
      // Node.js ignores the encoding of a buffer.
      entries.push({ chunk, encoding: 'binary' });
      space -= chunk.length;
    }
    return entries;
  }
}
