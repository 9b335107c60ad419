import type { ServerId } from '@zkl/consensus';
import type { Difference, DifferenceCode, Party } from './judge.js';

/**
 * For so long names may still lead to machines that belong to another cluster by now: all names at
 * once, when a search domain is wrong or a zone was put back. Who ends is not started again by
 * itself; who waits loses nothing, since it does not serve.
 */
const NAMES_LAG_MS = 30_000;
/**
 * Who was not heard for so long may be another machine since then. Servers are dialled each second.
 */
const SILENCE_MS = 10_000;

interface Word {
  readonly code: DifferenceCode;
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
export class Contradictions {
  readonly #id: ServerId;
  readonly #nowMs: () => number;
  readonly #words = new Map<ServerId, Word>();

  constructor(id: ServerId, nowMs: () => number) {
    this.#id = id;
    this.#nowMs = nowMs;
  }

  /** That server was found, and agrees with this one; or this one serves, and need not care. */
  clear(from: ServerId): void {
    this.#words.delete(from);
  }

  /** A server was found that differs. True when this server is the one that is wrong, and ends. */
  onDifference({ code }: Difference, theirs: Party, isBlank = false): boolean {
    if (!theirs.serving || !(isBlank || theirs.members.includes(this.#id))) {
      this.#words.delete(theirs.id);
      return false;
    }
    const nowMs = this.#nowMs();
    const before = this.#words.get(theirs.id);
    const isSame = before?.code === code && nowMs - before.lastMs < SILENCE_MS;
    const sinceMs = isSame ? before.sinceMs : nowMs;
    this.#words.set(theirs.id, { code, sinceMs, lastMs: nowMs });
    return nowMs - sinceMs >= NAMES_LAG_MS;
  }
}
