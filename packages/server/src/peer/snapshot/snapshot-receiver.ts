import { crc32 } from 'node:zlib';
import { FRAME } from '../frames/frame.ts';
import { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import { PeerError, peerErrorOf } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';
import {
  decodeSnapshotChunk,
  decodeSnapshotEnd,
  encodeSnapshotAlive,
  encodeSnapshotInstalled,
} from '../messages/snapshot-codec.ts';

/** The interval at which the receiver of a snapshot reports its progress to the sender. */
const ALIVE_INTERVAL_MS = 500;

/**
 * Receives a snapshot on an established connection and streams it to `install`, with backpressure.
 * The sender is notified whether `install` succeeded, and the connection is closed.
 *
 * Never rejects: resolves with the error if the transfer failed, and with undefined otherwise.
 */
export async function receiveSnapshot(
  frames: FrameSocket,
  sizeBytes: number,
  limits: ResolvedPeerLimits,
  install: (chunks: AsyncIterable<Uint8Array>) => Promise<void>,
  onReceiving: () => void,
): Promise<PeerError | undefined> {
  const sendAlive = (): void => {
    encodeSnapshotAlive(frames.writer, stream.progressBytes);
    frames.flush();
  };
  const stream = new SnapshotStream(frames, sizeBytes, limits, sendAlive);
  frames.onPartialFrame = (bytes) => {
    stream.onPartialFrame(bytes);
    onReceiving();
  };
  const alive = setInterval(sendAlive, ALIVE_INTERVAL_MS);
  try {
    await install(stream.chunks());
    if (!stream.isComplete)
      throw new PeerError('SNAPSHOT_REFUSED', 'the receiver stopped reading before the end of the snapshot');
    if (frames.error !== undefined) return frames.error;
    encodeSnapshotInstalled(frames.writer);
    frames.end(new PeerError('LINK_CLOSED', 'the snapshot is installed'));
    return undefined;
  } catch (error) {
    const cause = frames.error ?? error;
    const refused = new PeerError('SNAPSHOT_REFUSED', Error.isError(cause) ? cause.message : String(cause), {
      cause,
    });
    const failure = cause instanceof PeerError ? cause : refused;
    frames.refuse(refused);
    return failure;
  } finally {
    clearInterval(alive);
  }
}

/**
 * Exposes the incoming snapshot frames as an async iterable, and pauses the socket when
 * `snapshotReadAheadBytes` are buffered.
 */
class SnapshotStream {
  /** True once the end frame has arrived and the snapshot's size and checksum are verified. */
  isComplete = false;
  #consumedBytes = 0;
  #partialBytes = 0;
  readonly #frames: FrameSocket;
  readonly #sizeBytes: number;
  readonly #limits: ResolvedPeerLimits;
  readonly #onConsumed: () => void;
  readonly #queue: Buffer[] = [];
  #queuedBytes = 0;
  #receivedBytes = 0;
  #crc = 0;
  #held = false;
  #wake: (() => void) | undefined;

  /** @param onConsumed - Called when the consumer has read the last chunk of the snapshot. */
  constructor(frames: FrameSocket, sizeBytes: number, limits: ResolvedPeerLimits, onConsumed: () => void) {
    this.#frames = frames;
    this.#sizeBytes = sizeBytes;
    this.#limits = limits;
    this.#onConsumed = onConsumed;
    frames.onClosed(() => this.#wakeUp());
    this.#read();
  }

  /** It includes an incomplete frame, which may take longer to arrive than a transfer may stall. */
  get progressBytes(): number {
    return this.#consumedBytes + this.#partialBytes;
  }

  onPartialFrame(bytes: number): void {
    this.#partialBytes = bytes;
    this.#wakeUp();
  }

  async *chunks(): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const chunk = this.#queue.shift();
      if (chunk !== undefined) {
        this.#queuedBytes -= chunk.byteLength;
        yield chunk;
        this.#consumedBytes += chunk.byteLength;
        continue;
      }
      if (this.isComplete) {
        this.#onConsumed();
        return;
      }
      if (this.#frames.error !== undefined) throw brokenBy(this.#frames.error);
      await this.#more();
    }
  }

  #read(): void {
    this.#held = false;
    this.#frames.read((frame) => {
      try {
        this.#onFrame(new FrameCursor(frame));
      } catch (error) {
        this.#frames.refuse(peerErrorOf(error, 'MALFORMED_FRAME'));
      }
      this.#wakeUp();
    });
  }

  #onFrame(cursor: FrameCursor): void {
    this.#partialBytes = 0;
    if (this.isComplete) throw cursor.fault('it arrived after the end of the snapshot');
    if (cursor.kind === FRAME.snapshotEnd) {
      const end = decodeSnapshotEnd(cursor);
      const isIntact =
        end.sizeBytes === this.#sizeBytes && end.sizeBytes === this.#receivedBytes && end.crc === this.#crc;
      if (!isIntact)
        throw new PeerError('SNAPSHOT_BROKEN', 'the received snapshot does not have the announced size or checksum');
      this.isComplete = true;
      return;
    }
    if (cursor.kind !== FRAME.snapshotChunk) throw cursor.fault('this kind is not valid in a snapshot transfer');
    const chunk = decodeSnapshotChunk(cursor);
    this.#receivedBytes += chunk.byteLength;
    if (this.#receivedBytes > this.#sizeBytes)
      throw new PeerError('SNAPSHOT_BROKEN', 'the received snapshot is larger than announced by its sender');
    this.#crc = crc32(chunk, this.#crc);
    this.#queue.push(chunk);
    this.#queuedBytes += chunk.byteLength;
    if (this.#queuedBytes < this.#limits.snapshotReadAheadBytes) return;
    this.#held = true;
    this.#frames.hold();
  }

  /**
   * Waits for more data or for the connection to close. Rejects with `SNAPSHOT_STALLED` after
   * `snapshotStallMs`.
   */
  async #more(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve, reject) => {
      const { snapshotStallMs } = this.#limits;
      const stalled = new PeerError('SNAPSHOT_STALLED', `no snapshot data was received for ${snapshotStallMs} ms`);
      // If this process was paused, data may be waiting in the socket. `setImmediate` lets it be
      // read before the transfer counts as stalled.
      timer = setTimeout(() => setImmediate(reject, stalled), snapshotStallMs);
      this.#wake = resolve;
      if (this.#held) this.#read();
    });
    clearTimeout(timer);
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }
}

function brokenBy(error: PeerError): PeerError {
  return new PeerError('SNAPSHOT_BROKEN', `the snapshot transfer was interrupted: ${error.message}`, { cause: error });
}
