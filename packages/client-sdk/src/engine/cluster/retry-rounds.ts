import type { Refusal } from '../../transport/channel/channel.ts';
import { isTlsFailure, type Failure, type Problem } from '../../transport/errors/call-failure.ts';
import { backoffMs } from '../../base/backoff.ts';
import type { Endpoint } from './endpoint.ts';
import type { Router } from './router.ts';

/** The number of invalid responses, from any servers, after which callers get `PROTOCOL`. */
const GARBLED_MAX = 3;
/** How long a silent server is avoided while others are available, in milliseconds. */
const SLOW_SERVER_PENALTY_MS = 1_000;

/**
 * The retry state of one stream or one unary request. A *round* tries each server once, with no
 * delay in between. The backoff between rounds increases.
 */
export class RetryRounds {
  /** The endpoints that have failed in this round. */
  readonly tried = new Set<Endpoint>();
  /** The most recent failure. */
  problem: Problem | undefined;
  pauses = 0;
  readonly #router: Router;
  /** The last round in which a server responded with a refusal. Rounds are counted by `pauses`. */
  #refusedInRound = -2;
  /** The addresses of the servers whose last failure was a TLS failure. */
  readonly #failedByTls = new Set<string>();
  /** Since when the credentials have been refused. */
  #shutOutSinceMs = Infinity;
  #garbled = 0;

  constructor(router: Router) {
    this.#router = router;
  }

  /** Counts a backoff, and returns its duration. */
  pauseMs(): number {
    this.pauses += 1;
    return backoffMs(this.pauses);
  }

  /** Records a failure of this server. True if it is time to report `PROTOCOL` to the callers. */
  failed(endpoint: Endpoint, failure: Failure): boolean {
    this.note(endpoint.address, failure);
    this.tried.add(endpoint);
    this.#router.failed(endpoint, failure.kind === 'slow' ? SLOW_SERVER_PENALTY_MS : undefined);
    if (failure.kind !== 'garbled') return false;
    this.#garbled += 1;
    return this.#garbled % GARBLED_MAX === 0;
  }

  /** Whether TLS has failed with every server. A server that is merely down might still work. */
  isAllTls(failure: Failure | undefined): failure is Refusal {
    return isTlsFailure(failure) && this.#router.endpoints.every(({ address }) => this.#failedByTls.has(address));
  }

  /**
   * Whether the credentials have been refused for this long, even after a round with a new token.
   */
  isShutOutFor(ms: number): boolean {
    return this.pauses > 0 && performance.now() - this.#shutOutSinceMs >= ms;
  }

  note(address: string, failure: Failure): void {
    if (isTlsFailure(failure)) this.#failedByTls.add(address);
    else this.#failedByTls.delete(address);
    if (failure.kind === 'refused') this.#refusedInRound = this.pauses;
    // A recent refusal (such as NO_QUORUM) is more informative than another server being down.
    else if (failure.kind === 'lost' && this.#refusedInRound >= this.pauses - 1) return;
    this.problem = { failure, address };
    const isShutOut = failure.kind === 'refused' && failure.detail?.code === 'CREDENTIALS_REFUSED';
    this.#shutOutSinceMs = isShutOut ? Math.min(this.#shutOutSinceMs, performance.now()) : Infinity;
  }
}
