import type { ServerConnection } from './server-connection.ts';

/** The maximum number of periods to wait for a server that answers pings but no requests. */
const QUIET_PERIODS_MAX = 8;
/** How often a server is checked while a response is pending, in milliseconds. */
const LOOK_MS = 50;
/** The number of consecutive silent checks after which the server is pinged. */
const PROBE_LOOKS = 3;
/**
 * The number of consecutive silent checks after which other servers are asked for the leader.
 * Asking sooner is pointless, because followers need at least 500 ms to elect a new one.
 */
const SUSPECT_LOOKS = 10;
/**
 * The same for a server that answers pings but no requests. It may be busy, or it may be a leader
 * that has lost its followers, on which a session would expire.
 */
const UNANSWERED_LOOKS = 24;
/**
 * A short session would expire before `UNANSWERED_LOOKS`, so the wait is also limited to this many
 * periods, which is half of the session timeout.
 */
const UNANSWERED_PERIODS = 3;
/**
 * A suspect server is reported at each of the first checks, when an election is about to end. After
 * this many it is reported only once in as many checks, because each report costs a request.
 */
const REPORT_LOOKS = 3;
/**
 * The periods of silence that a transfer on the client's other connection excuses. Both share the
 * queues of routers, in which a new handshake would wait even longer than the response.
 */
const EXCUSED_PERIODS = 3;

/** `suspect`: the server is silent but not yet considered dead, and others should be asked now. */
export type Health = 'well' | 'suspect' | 'dead';

/**
 * Distinguishes a dead server from a busy one during one attempt. Resending requests to a busy
 * server would overload it further, so the client keeps waiting while the server answers any
 * request. If the server is silent, the client pings it: with no response it is dead, and with a
 * response it gets more time.
 */
export class Liveness {
  readonly #connection: ServerConnection;
  readonly #periodMs: number;
  readonly #looksPerPeriod: number;
  #silentSinceMs = performance.now();
  #quietPeriods = 0;
  #lookedAtMs = this.#silentSinceMs;
  #isProbed = false;
  #looks = 0;
  #quietLooks = 0;
  #unansweredLooks = 0;

  /** @param silenceMs - A server is declared dead after 1 to 1.5 times this much silence. */
  constructor(connection: ServerConnection, silenceMs: number) {
    this.#connection = connection;
    this.#periodMs = silenceMs / 2;
    this.#looksPerPeriod = Number.isFinite(silenceMs) ? Math.ceil(this.#periodMs / LOOK_MS) : 1;
  }

  /** How often to call {@link Liveness.look}, in milliseconds. */
  get lookEveryMs(): number {
    return this.#periodMs / this.#looksPerPeriod;
  }

  /** Checks the server's activity since the previous call. */
  look(): Health {
    const { channel } = this.#connection;
    const answered = this.#connection.answeredSince(this.#lookedAtMs);
    this.#quietLooks = answered || channel.aliveAtMs >= this.#lookedAtMs ? 0 : this.#quietLooks + 1;
    this.#unansweredLooks = answered ? 0 : this.#unansweredLooks + 1;
    this.#lookedAtMs = performance.now();
    this.#looks += 1;
    if (this.#looks % this.#looksPerPeriod === 0 && !this.#mayGoOn()) return 'dead';
    if (this.#quietLooks === PROBE_LOOKS && !this.#isExcused) channel.probe(2 * this.#periodMs);
    const limit = Math.min(UNANSWERED_LOOKS, Math.max(SUSPECT_LOOKS, UNANSWERED_PERIODS * this.#looksPerPeriod));
    const overdue = Math.max(this.#quietLooks - SUSPECT_LOOKS, this.#unansweredLooks - limit);
    return overdue >= 0 && (overdue < REPORT_LOOKS || overdue % REPORT_LOOKS === 0) ? 'suspect' : 'well';
  }

  get #isExcused(): boolean {
    const sinceMs = Math.max(1, performance.now() - this.#periodMs);
    return this.#quietPeriods < EXCUSED_PERIODS && this.#connection.other?.transferredSince(sinceMs) === true;
  }

  /** Whether to wait for another period. A dead server is detected within two periods. */
  #mayGoOn(): boolean {
    const { channel } = this.#connection;
    if (this.#connection.answeredSince(this.#silentSinceMs)) {
      this.#silentSinceMs = performance.now();
      this.#quietPeriods = 0;
      this.#isProbed = false;
      return true;
    }
    this.#quietPeriods += 1;
    if (this.#isExcused) return true;
    const alive = channel.aliveAtMs >= this.#silentSinceMs;
    if (this.#isProbed && (!alive || this.#quietPeriods >= QUIET_PERIODS_MAX)) return false;
    this.#isProbed = true;
    channel.probe(this.#periodMs);
    return true;
  }
}
