import type { CallOptions } from '../../base/api/call-options.js';
import { makeError, type ZklError } from '../../base/api/zkl-error.js';
import { withResolvers } from '../../base/signals/with-resolvers.js';
import type { Caller } from '../../engine/caller.js';
import { requireTimeout } from '../../engine/shared/resolve-options.js';
import { deadlineError, type Problem } from '../../transport/errors/call-failure.js';

/**
 * The timeout of `releaseLease`, which includes its waits for exclusions. Like the release, an
 * exclusion needs a quorum, so in an outage each would otherwise take the whole timeout.
 *
 * It ends only the caller's wait. The release continues, because an exclusion takes several round
 * trips: on a slow link it can use up a short timeout, and the lease would stay held for its TTL.
 *
 * The wait for pending writes does not count: a stalled connection for data must not fail the
 * release, which has another connection.
 */
export class ReleaseTimeout {
  readonly #caller: Caller;
  readonly #timeoutMs: number;
  readonly #usedUp = withResolvers<never>();
  /** Undefined without a wait for an exclusion. The request's own timeout then applies. */
  #leftMs: number | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isSent = false;
  /** Why the exclusion was still unconfirmed when the request was sent. */
  #problem: Problem | undefined;

  constructor(caller: Caller, { timeoutMs }: CallOptions) {
    this.#caller = caller;
    this.#timeoutMs = requireTimeout('timeoutMs', timeoutMs, caller.clusterAccess.options.timeoutMs);
  }

  /** Lets the time run until `ended` resolves. */
  readonly onExcluding = (ended: Promise<void>): void => {
    if (this.#isSent) return;
    const leftMs = this.#leftMs ?? this.#timeoutMs;
    const dueAtMs = performance.now() + leftMs;
    this.#start(leftMs);
    void ended.then(() => {
      if (this.#isSent) return;
      clearTimeout(this.#timer);
      this.#timer = undefined;
      this.#leftMs = Math.max(0, dueAtMs - performance.now());
    });
  };

  /** Lets the rest of the time run for the request. */
  onSent(): void {
    this.#isSent = true;
    this.#problem = this.#caller.exclusionProblem;
    if (this.#timer === undefined && this.#leftMs !== undefined) this.#start(this.#leftMs);
  }

  /** Settles as the release does, or rejects when no time is left. */
  limit(releasing: Promise<void>): Promise<void> {
    const stop = (): void => clearTimeout(this.#timer);
    releasing.then(stop, stop);
    return Promise.race([releasing, this.#usedUp.promise]);
  }

  #start(leftMs: number): void {
    this.#timer = setTimeout(() => this.#usedUp.reject(this.#error()), Math.ceil(leftMs));
  }

  #error(): ZklError {
    const timeoutMs = this.#timeoutMs;
    const problem = this.#isSent ? this.#problem : this.#caller.exclusionProblem;
    if (problem !== undefined && problem.failure.kind !== 'slow')
      return deadlineError({ kind: 'write', path: undefined, attempts: 0, mayBeApplied: true }, { timeoutMs }, problem);
    return makeError({
      code: 'TIMEOUT',
      message: `The release was not confirmed within ${timeoutMs} ms, including its wait for a write that was given up`,
      outcome: 'unknown',
      retryable: true,
      hint: 'The client is still trying to release the lease. Repeat the call to be sure',
    });
  }
}
