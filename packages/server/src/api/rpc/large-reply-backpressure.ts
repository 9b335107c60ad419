import type { Http2Session, Http2Stream } from 'node:http2';
import type { DescMethod } from '@bufbuild/protobuf';
import { MethodOptions_IdempotencyLevel as Idempotency } from '@bufbuild/protobuf/wkt';

/** Smaller replies never wait: 1,024 streams hold at most 16 MiB of them. */
const LARGE_REPLY_BYTES = 16 * 1024;
const WINDOW_BYTES = 16 * 1024 * 1024;

/** A wait is counted in ticks, so that a busy server does not take its own delay for a stall. */
const TICK_MS = 250;
const STALLED_TICKS_MAX = 8;
const TICKS_MAX = 120;

interface Stream {
  on(event: 'close', listener: () => void): unknown;
}

const WINDOWS = new WeakMap<Http2Session, ReplyWindow>();

/** See `ReplyWindow.reserve`. Only a read can be run again, so no other call waits. */
export function reserveReply(stream: Http2Stream, method: DescMethod, bytes: number): Promise<void> | undefined {
  if (bytes < LARGE_REPLY_BYTES || method.idempotency !== Idempotency.NO_SIDE_EFFECTS) return undefined;
  const { session } = stream;
  if (session === undefined || stream.destroyed) return undefined;
  return WINDOWS.getOrInsertComputed(session, () => new ReplyWindow()).reserve(stream, bytes);
}

/**
 * Waits for `space`, but only while the client reads, and for 30 s at most. A program that uses
 * `fetch` may await the headers of all its responses before it reads any body.
 */
export async function whileClientReads(stream: Http2Stream, space: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await new Promise<void>((resolve) => {
    let [ticks, progressTick, sentBytes] = [0, 0, 0];
    timer = setInterval(() => {
      const written = stream.session?.socket.bytesWritten ?? 0;
      if (written >= sentBytes + LARGE_REPLY_BYTES) [progressTick, sentBytes] = [ticks, written];
      if (++ticks > Math.min(progressTick + STALLED_TICKS_MAX, TICKS_MAX)) resolve();
    }, TICK_MS);
    void space.then(resolve);
  });
  clearInterval(timer);
}

/**
 * Backpressure for the large reads of one HTTP/2 connection. A server produces their replies much
 * faster than a client takes them, so a burst would exceed the memory budget for buffers, which
 * resets calls. A read whose reply does not fit the window waits, and is then run again.
 */
export class ReplyWindow {
  readonly #waiting = new Set<() => void>();
  #unsentBytes = 0;

  /**
   * Reserves space until the stream closes, which must still be open. Returns undefined if there is
   * space now, and otherwise a promise that resolves when there is, or when the stream has closed.
   */
  reserve(stream: Stream, bytes: number): Promise<void> | undefined {
    let resume: (() => void) | undefined;
    const admit = (): void => {
      this.#waiting.delete(admit);
      this.#unsentBytes += bytes;
      resume?.();
    };
    stream.on('close', () => {
      if (this.#waiting.delete(admit)) return resume?.();
      this.#unsentBytes -= bytes;
      for (const admitNext of this.#waiting) {
        if (this.#unsentBytes >= WINDOW_BYTES) break;
        admitNext();
      }
    });
    if (this.#unsentBytes < WINDOW_BYTES) return void admit();
    this.#waiting.add(admit);
    return new Promise((resolve) => (resume = resolve));
  }
}
