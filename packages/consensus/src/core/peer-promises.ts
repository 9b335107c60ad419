import type { ServerId } from './server-id.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from './zxid.ts';

/** A lower bound on what a peer has promised and stored, used to detect that it has lost data. */
export interface Remembered {
  /** The latest epoch that the peer is known to have promised durably. */
  readonly epoch: number;
  /** The zxid up to which the peer had durably stored the log of that epoch; zero if unknown. */
  readonly durable: Zxid;
}

/**
 * Tracks what each peer has promised and stored, to detect a peer that restarts from an old copy of
 * its data directory. There are no false alarms: only durable state is recorded, and a server
 * truncates its log only after it has promised a later epoch.
 */
export class PeerPromises {
  readonly #known = new Map<ServerId, { epoch: number; durable: Zxid }>();

  of(server: ServerId): Remembered | undefined {
    return this.#known.get(server);
  }

  /** Discards the record of a peer, because its data directory has been replaced. */
  forget(server: ServerId): void {
    this.#known.delete(server);
  }

  /** Records that the peer has durably promised `epoch`. */
  onPromise(server: ServerId, epoch: number): void {
    const known = this.#known.get(server);
    if (known === undefined || known.epoch < epoch) this.#known.set(server, { epoch, durable: ZXID_ZERO });
  }

  /** Records that the peer has promised `epoch`, and has stored its log up to `durable`. */
  onDurable(server: ServerId, epoch: number, durable: Zxid): void {
    this.onPromise(server, epoch);
    const known = this.#known.get(server)!;
    if (known.epoch === epoch && compareZxid(durable, known.durable) > 0) known.durable = durable;
  }
}

/**
 * Whether a returning server has lost data, judging by the epochs and the log that it reports. A
 * shorter log is no proof if the server has since promised a later epoch, whose leader may have
 * truncated it.
 */
export function hasForgotten(
  found: { readonly acceptedEpoch: number; readonly lastZxid: Zxid },
  { epoch, durable }: Remembered,
): boolean {
  if (found.acceptedEpoch !== epoch) return found.acceptedEpoch < epoch;
  return compareZxid(found.lastZxid, durable) < 0;
}
