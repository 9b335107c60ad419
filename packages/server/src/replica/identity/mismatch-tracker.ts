import type { ServerId } from '@zkl/consensus';
import type { Mismatch, MismatchCode, ServerInfo } from './find-mismatch.js';
import { IDENTITY_DELAYS, type IdentityDelays } from './identity-delays.js';

interface Report {
  readonly code: MismatchCode;
  readonly sinceMs: number;
  readonly lastMs: number;
}

/**
 * Who contradicts this server, and for how long: when it is this server that has to go. That takes
 * a server that serves and counts on this one, and that says the same for half a minute, however
 * many others say it, too. A server that does not know this one ends it only while it has no data:
 * nobody misses it then.
 *
 * Nor can one that only dials in: 1. another cluster has the same ids and the same secret, and the
 * address of this server by mistake; 2. its servers dial this one, which has just been started. So
 * only those count that were found where this server looks for its members.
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

  /** That server was found, and agrees with this one; or this one serves, and need not care. */
  clear(from: ServerId): void {
    this.#reports.delete(from);
  }

  /** A server was found that differs. True when this server is the one that is wrong, and ends. */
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
