import type { AuditEntry, AuditLog } from '../audit-log.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { RefusedCredentials } from './refused-credentials.ts';

/** The number of rejected calls for one caller and error code. */
export interface RefusalCount {
  readonly caller: string;
  readonly code: string;
  refused: number;
  wouldRefuse: number;
}

/** A rejected call, with a sentence that explains the rejection. */
export type Refusal = AuditEntry & { readonly code: string; readonly reason: string };

const REPEAT_MS = 10_000;
/**
 * Maximum `would_refuse` log lines per caller in each `REPEAT_MS`, so that a caller with many paths
 * does not drown out the others.
 */
const LINES_MAX = 100;
/**
 * Limits the number of counters, because policy reloads can keep adding callers. Further callers
 * are counted as `(others)`.
 */
const COUNTS_MAX = 4_096;

/**
 * Counts and logs rejected calls, and the calls that a policy with `enforce: false` would reject.
 */
export class Refusals {
  readonly credentials: RefusedCredentials = new RefusedCredentials();
  readonly #audit: AuditLog;
  readonly #logger: Logger;
  readonly #counts = new Map<string, RefusalCount>();
  readonly #logged = new Map<string, Set<string>>();
  #loggedSinceMs = -Infinity;

  constructor(audit: AuditLog, logger: Logger) {
    this.#audit = audit;
    this.#logger = logger;
  }

  get counts(): readonly RefusalCount[] {
    return [...this.#counts.values()];
  }

  refused(refusal: Refusal): void {
    this.#countOf(refusal).refused++;
    if (refusal.code === 'CREDENTIALS_REFUSED') this.credentials.add(refusal.from ?? '');
    this.#audit.refused(refusal);
  }

  wouldRefuse(refusal: Refusal): void {
    this.#countOf(refusal).wouldRefuse++;
    const nowMs = performance.now();
    if (nowMs - this.#loggedSinceMs >= REPEAT_MS) {
      this.#logged.clear();
      this.#loggedSinceMs = nowMs;
    }
    const { reason, ...entry } = refusal;
    const logged = this.#logged.get(entry.caller) ?? new Set();
    const kind = `${entry.method} ${reason} ${entry.path}`;
    if (logged.size >= LINES_MAX || logged.has(kind)) return;
    this.#logged.set(entry.caller, logged.add(kind));
    this.#logger.warn({ event: 'would_refuse', ...entry }, reason);
  }

  #countOf({ caller: name, code }: Refusal): RefusalCount {
    const caller = this.#counts.size < COUNTS_MAX || this.#counts.has(`${name} ${code}`) ? name : '(others)';
    const key = `${caller} ${code}`;
    return this.#counts.getOrInsertComputed(key, () => ({ caller, code, refused: 0, wouldRefuse: 0 }));
  }
}
