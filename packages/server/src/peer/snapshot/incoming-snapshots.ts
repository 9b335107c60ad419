import type { PeerEvents, ServerId } from '@zkl/consensus';
import type { Logger } from '../../base/logging/logger.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import type { Purpose } from '../messages/handshake-codec.ts';
import { PeerError } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';
import { receiveSnapshot } from './snapshot-receiver.ts';

type SnapshotPurpose = Extract<Purpose, { kind: 'snapshot' }>;

/** Receives snapshots from peers, at most one per peer at a time, and logs each transfer. */
export class IncomingSnapshots {
  readonly #limits: ResolvedPeerLimits;
  readonly #logger: Logger;
  readonly #events: () => PeerEvents | undefined;
  readonly #receiving = new Map<ServerId, { readonly frames: FrameSocket; readonly done: Promise<unknown> }>();

  constructor(limits: ResolvedPeerLimits, logger: Logger, events: () => PeerEvents | undefined) {
    this.#limits = limits;
    this.#logger = logger;
    this.#events = events;
  }

  /** Resolves when the snapshot on `frames` has been installed or its transfer has failed. */
  async receive(frames: FrameSocket, from: ServerId, purpose: SnapshotPurpose): Promise<void> {
    const before = this.#receiving.get(from);
    // A peer starts a new transfer only after abandoning its previous one, so cancel that here too.
    before?.frames.close(
      new PeerError('SNAPSHOT_BROKEN', 'the snapshot transfer was replaced by a newer one from the same peer'),
    );
    const done = (before?.done ?? Promise.resolve()).then(() => this.#install(frames, from, purpose));
    const current = { frames, done };
    this.#receiving.set(from, current);
    await done;
    if (this.#receiving.get(from) === current) this.#receiving.delete(from);
  }

  async #install(frames: FrameSocket, from: ServerId, { attempt, zxid, sizeBytes }: SnapshotPurpose): Promise<void> {
    const fields = { peer: from, attempt, zxid, sizeBytes };
    this.#logger.info({ event: 'snapshot_receiving', ...fields });
    const failure = await receiveSnapshot(
      frames,
      sizeBytes,
      this.#limits,
      async (chunks) => this.#events()?.onSnapshot(from, attempt, zxid, chunks),
      () => this.#events()?.onReceiving?.(from),
    );
    if (failure === undefined) this.#logger.info({ event: 'snapshot_received', ...fields });
    else this.#logger.warn({ event: 'snapshot_failed', ...fields, code: failure.code }, failure.message);
  }
}
