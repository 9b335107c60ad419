import { crc32 } from 'node:zlib';
import type { SnapshotReader } from '@zkl/consensus';
import { FRAME } from '../frames/frame.ts';
import { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import { decodeRefusal } from '../messages/handshake-codec.ts';
import { PeerError, peerErrorOf } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';
import { decodeSnapshotAlive, encodeSnapshotChunk, encodeSnapshotEnd } from '../messages/snapshot-codec.ts';

/**
 * Streams a snapshot over an established connection, with backpressure. Resolves when the receiver
 * has installed it, or rejects with a `PeerError`. The connection is closed in both cases, but the
 * caller must close `snapshot`.
 */
export async function streamSnapshot(
  frames: FrameSocket,
  snapshot: SnapshotReader,
  limits: ResolvedPeerLimits,
  signal: AbortSignal,
): Promise<void> {
  const stalled = (): void =>
    frames.close(
      new PeerError('SNAPSHOT_STALLED', `the snapshot transfer made no progress for ${limits.snapshotStallMs} ms`),
    );
  const stall = new StallTimer(limits.snapshotStallMs, stalled);
  let consumedBytes = 0;
  /** True from the end frame until the receiver has consumed everything, and starts to install. */
  let isDraining = false;
  const checkConsumed = (): void => {
    if (!isDraining || consumedBytes < snapshot.sizeBytes) return;
    isDraining = false;
    stall.restart(limits.snapshotInstallMs);
  };
  const installed = whenInstalled(frames, (bytes) => {
    if (bytes > consumedBytes) stall.progress();
    consumedBytes = bytes;
    checkConsumed();
  });
  const onAbort = (): void =>
    frames.close(new PeerError('SNAPSHOT_ABORTED', 'the snapshot transfer was aborted', { cause: signal.reason }));
  signal.addEventListener('abort', onAbort);
  if (signal.aborted) onAbort();
  try {
    await sendChunks(frames, snapshot, limits.snapshotFrameBytes, installed, () => stall.progress());
    isDraining = true;
    checkConsumed();
    await installed;
  } finally {
    signal.removeEventListener('abort', onAbort);
    stall.stop();
    frames.close(new PeerError('LINK_CLOSED', 'the snapshot transfer has ended'));
  }
}

/**
 * Reads the responses of a snapshot's receiver: progress reports, then a confirmation or a refusal.
 * Resolves when the receiver has installed the snapshot. Rejects if it refuses or the connection
 * closes.
 */
function whenInstalled(frames: FrameSocket, onAlive: (consumedBytes: number) => void): Promise<void> {
  const done = new Promise<void>((resolve, reject) => {
    frames.onClosed(reject);
    frames.read((frame) => {
      try {
        const cursor = new FrameCursor(frame);
        if (cursor.kind === FRAME.snapshotInstalled) {
          resolve();
        } else if (cursor.kind === FRAME.snapshotAlive) {
          onAlive(decodeSnapshotAlive(cursor));
        } else {
          throw cursor.kind === FRAME.refusal
            ? decodeRefusal(cursor)
            : cursor.fault('this kind is not valid in a snapshot transfer');
        }
      } catch (error) {
        frames.close(peerErrorOf(error, 'MALFORMED_FRAME'));
      }
    });
  });
  // Prevent an unhandled rejection if the transfer fails before `done` is awaited.
  done.catch(() => undefined);
  return done;
}

/** Sends all chunks of the snapshot and the end frame. Rejects if the connection closes first. */
async function sendChunks(
  frames: FrameSocket,
  snapshot: SnapshotReader,
  frameBytes: number,
  ended: Promise<void>,
  onProgress: () => void,
): Promise<void> {
  const iterator = snapshot.chunks[Symbol.asyncIterator]();
  let sizeBytes = 0;
  let crc = 0;
  // A hanging disk read must not block a transfer that has ended. `Promise.race` with `ended` would
  // keep every chunk in memory until then.
  let hasEnded = false;
  let interruptRead: (() => void) | undefined;
  void Promise.allSettled([ended]).then(() => {
    hasEnded = true;
    interruptRead?.();
  });
  const read = (): Promise<IteratorResult<Uint8Array> | void> =>
    new Promise((resolve, reject) => {
      interruptRead = () => resolve(ended);
      iterator.next().then(resolve, reject);
      if (hasEnded) interruptRead();
    });
  try {
    for (;;) {
      const next = await read();
      if (next === undefined || next.done === true) break;
      onProgress();
      for (let from = 0; from < next.value.byteLength; from += frameBytes) {
        const part = next.value.subarray(from, from + frameBytes);
        encodeSnapshotChunk(frames.writer, part);
        crc = crc32(part, crc);
        sizeBytes += part.byteLength;
        frames.flush();
        await frames.drained();
        if (frames.error !== undefined) throw frames.error;
        onProgress();
      }
    }
  } catch (error) {
    // Close the iterator without awaiting it, because `return` waits for a pending read, which may
    // hang.
    void Promise.resolve(iterator.return?.()).catch(() => undefined);
    throw peerErrorOf(error, 'SNAPSHOT_BROKEN');
  }
  if (sizeBytes !== snapshot.sizeBytes) {
    throw new PeerError('SNAPSHOT_BROKEN', `sent ${sizeBytes} snapshot bytes, not ${snapshot.sizeBytes} as announced`);
  }
  encodeSnapshotEnd(frames.writer, { sizeBytes, crc });
  frames.flush();
}

/**
 * A watchdog that calls `onStalled` if `progress` is not called for `stallMs`. Reporting progress
 * only stores a timestamp, so it is cheap. Pending socket I/O is handled before the deadline is
 * checked, so that a pause of this process is not mistaken for a stall.
 */
class StallTimer {
  readonly #onStalled: () => void;
  #stallMs: number;
  #lastMs = performance.now();
  #timer: NodeJS.Timeout | undefined;

  constructor(stallMs: number, onStalled: () => void) {
    this.#stallMs = stallMs;
    this.#onStalled = onStalled;
    this.#arm(stallMs);
  }

  progress(): void {
    this.#lastMs = performance.now();
  }

  /** Restarts the timer with a different timeout. */
  restart(stallMs: number): void {
    this.#stallMs = stallMs;
    this.progress();
    clearTimeout(this.#timer);
    this.#arm(stallMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(afterMs: number): void {
    const timer = setTimeout(() => {
      setImmediate(() => {
        if (this.#timer === timer) this.#check();
      });
    }, afterMs);
    this.#timer = timer;
  }

  #check(): void {
    const leftMs = this.#lastMs + this.#stallMs - performance.now();
    if (leftMs > 1) this.#arm(leftMs);
    else this.#onStalled();
  }
}
