import type { Refusal } from '../channel/channel.js';
import { isTlsFailure, type Failure, type Problem } from '../errors/call-failure.js';
import { backoffMs } from './backoff.js';
import type { Endpoint } from './endpoint.js';
import type { Router } from './router.js';

/** Answers without sense, from whichever servers, before callers are told `PROTOCOL`. */
const GARBLED_MAX = 3;
/** How long a server that fell silent is left alone while others are there, in milliseconds. */
const SLOW_SERVER_PENALTY_MS = 1_000;

/**
 * The search for a server that serves, of a stream or of one question. A *round* tries each server
 * once, without a pause in between. The pauses between rounds grow.
 */
export class Rounds {
  /** Where it was in vain in this round. */
  readonly tried = new Set<Endpoint>();
  /** What stood in the way last. */
  problem: Problem | undefined;
  pauses = 0;
  readonly #router: Router;
  /** The round, counted by pauses, in which a server last said why it cannot serve. */
  #refusedInRound = -2;
  /** The servers whose last failure was one of TLS, by address. */
  readonly #failedByTls = new Set<string>();
  /** Since when the problem is that the credentials are refused. */
  #shutOutSinceMs = Infinity;
  #garbled = 0;

  constructor(router: Router) {
    this.#router = router;
  }

  /** Counts a pause, and returns its length. */
  pauseMs(): number {
    this.pauses += 1;
    return backoffMs(this.pauses);
  }

  /** Goes on without this server. True when it is time to tell that answers make no sense. */
  failed(endpoint: Endpoint, failure: Failure): boolean {
    this.note(endpoint.address, failure);
    this.tried.add(endpoint);
    this.#router.failed(endpoint, failure.kind === 'slow' ? SLOW_SERVER_PENALTY_MS : undefined);
    if (failure.kind !== 'garbled') return false;
    this.#garbled += 1;
    return this.#garbled % GARBLED_MAX === 0;
  }

  /** Whether TLS has failed with every server. If one is only away, it may come back and serve. */
  isAllTls(failure: Failure | undefined): failure is Refusal {
    return isTlsFailure(failure) && this.#router.endpoints.every(({ address }) => this.#failedByTls.has(address));
  }

  /** Whether the credentials were refused for this long, and a fresh token has had its round. */
  isShutOutFor(ms: number): boolean {
    return this.pauses > 0 && performance.now() - this.#shutOutSinceMs >= ms;
  }

  note(address: string, failure: Failure): void {
    if (isTlsFailure(failure)) this.#failedByTls.add(address);
    else this.#failedByTls.delete(address);
    if (failure.kind === 'refused') this.#refusedInRound = this.pauses;
    // What a server says of the cluster (NO_QUORUM) tells more than that another one is not there.
    else if (failure.kind === 'lost' && this.#refusedInRound >= this.pauses - 1) return;
    this.problem = { failure, address };
    const isShutOut = failure.kind === 'refused' && failure.detail?.code === 'CREDENTIALS_REFUSED';
    this.#shutOutSinceMs = isShutOut ? Math.min(this.#shutOutSinceMs, performance.now()) : Infinity;
  }
}
