import type { ServerId } from '@zkl/consensus';
import type { Mismatch, MismatchCode, ServerInfo } from './find-mismatch.ts';
import { IDENTITY_DELAYS, type IdentityDelays } from './mismatch-delays.ts';

interface Report {
  readonly code: MismatchCode;
  readonly sinceMs: number;
  readonly lastMs: number;
}

/**
 * Decides when a mismatch with a peer means that this server is the misconfigured one and must
 * exit. That requires a serving peer which lists this server as a member, and which reports the
 * same mismatch for `exitAfterMs`, however many other peers agree. An empty server also exits for a
 * serving peer that does not list it, since no data is lost that way.
 *
 * Only peers that this server dialled count. A server that dials in may belong to another cluster
 * that has the same ids and secret, and this address by mistake.
 */
export class MismatchTracker {
  readonly #id: ServerId;
  readonly #nowMs: () => number;
  readonly #delays: IdentityDelays;
  readonly #reports = new Map<ServerId, Report>();

  constructor(id: ServerId, nowMs: () => number, delays: IdentityDelays = IDENTITY_DELAYS) {
    this.#delays = delays;
    this.#id = id;
    this.#nowMs = nowMs;
  }

  /** Forgets a peer's mismatch, because the peer now agrees or because this server is serving. */
  clear(from: ServerId): void {
    this.#reports.delete(from);
  }

  /** Records a mismatch with a dialled peer. Returns true if this server must exit. */
  onDifference({ code }: Mismatch, theirs: ServerInfo, isBlank = false): boolean {
    if (!theirs.serving || !(isBlank || theirs.members.includes(this.#id))) {
      this.#reports.delete(theirs.id);
      return false;
    }
    const nowMs = this.#nowMs();
    const before = this.#reports.get(theirs.id);
    const isSame = before?.code === code && nowMs - before.lastMs < this.#delays.reportExpiresMs;
    const sinceMs = isSame ? before.sinceMs : nowMs;
    this.#reports.set(theirs.id, { code, sinceMs, lastMs: nowMs });
    return nowMs - sinceMs >= this.#delays.exitAfterMs;
  }
}
