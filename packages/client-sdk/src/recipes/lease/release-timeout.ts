import type { CallOptions } from '../../base/api/call-options.js';
import { JoinedSignal } from '../../base/signals/join-signals.js';
import type { Caller } from '../../engine/caller.js';
import { requireTimeout } from '../../engine/shared/resolve-options.js';
import { attemptsOfRead, deadlineError } from '../../transport/errors/call-failure.js';

/**
 * The timeout of a lease's release, which includes its waits for exclusions. Like the release, an
 * exclusion needs a quorum, so in an outage each would otherwise take the whole timeout.
 *
 * The wait for pending writes does not count: a stalled connection for data must not keep the
 * release, which has another connection, from being sent.
 */
export class ReleaseTimeout {
  readonly #caller: Caller;
  readonly #timeoutMs: number;
  readonly #usedUp = new AbortController();
  readonly #stop: JoinedSignal;
  #leftMs: number;
  #running: { readonly sinceMs: number; readonly timer: ReturnType<typeof setTimeout> } | undefined;

  constructor(caller: Caller, { timeoutMs, signal }: CallOptions) {
    this.#caller = caller;
    this.#leftMs = this.#timeoutMs = requireTimeout('timeoutMs', timeoutMs, caller.clusterAccess.options.timeoutMs);
    this.#stop = new JoinedSignal([signal, this.#usedUp.signal]);
  }

  /** Is aborted with the call's signal, or when no time is left. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** Lets the time run until `ended` resolves. */
  readonly onExcluding = (ended: Promise<void>): void => {
    const timer = setTimeout(() => {
      // A timer can fire slightly before its time on the clock.
      this.#leftMs = 0;
      this.#usedUp.abort();
    }, Math.ceil(this.#leftMs));
    this.#running = { sinceMs: performance.now(), timer };
    void ended.then(() => this.#pause());
  };

  /**
   * Returns the milliseconds that are left for the request.
   *
   * @throws {@link ZklError} the error of a deadline, if there are none.
   */
  end(): number {
    this.#pause();
    this.#stop.release();
    if (this.#leftMs > 0) return Math.ceil(this.#leftMs);
    throw deadlineError(attemptsOfRead(undefined), { timeoutMs: this.#timeoutMs }, this.#caller.exclusionProblem);
  }

  #pause(): void {
    if (this.#running === undefined) return;
    clearTimeout(this.#running.timer);
    this.#leftMs = Math.max(0, this.#leftMs - (performance.now() - this.#running.sinceMs));
    this.#running = undefined;
  }
}
