/**
 * A new leader restarts the timeout of every session. After an outage, a session that its client
 * has given up would therefore block its locks for another whole timeout. So the client closes it
 * in the cluster, once its owner has left it and all its holdings have been released.
 */
import { SessionService } from '@zkl/protocol/lean';
import { isZklError } from '../base/api/zkl-error.ts';
import { backoffMs } from '../base/backoff.ts';
import { backgroundTimeout } from '../base/runtime/keep-process-alive.ts';
import { onAbort } from '../base/signals/on-abort.ts';
import type { Caller } from '../engine/caller.ts';
import { Handover } from '../engine/handover.ts';
import type { Diagnostics } from '../engine/shared/background-diagnostics.ts';
import { keepAliveOf } from '../engine/stream/connection/keep-alive-request.ts';
import { pollMembers } from './poll-members.ts';

/** At least an hour of outage, after which one more session timeout hardly matters. */
const ATTEMPTS_MAX = 3_600;
/** The timeout of the first request, which can delay the process's exit. It doubles with each. */
const CLOSE_MS = 500;

/** Closes one session in the cluster after it has ended on the client. */
export class DeferredClose {
  readonly #caller: Caller;
  readonly #assert: Diagnostics['assert'];
  readonly #sessionTimeoutMs: number;
  /** The session exists only at this value of `ClusterUuids.changes`: a restore reuses its id. */
  readonly #changes: number;
  #retainers = 0;
  #isAllowed = false;
  #state: 'unneeded' | 'needed' | 'running' = 'unneeded';
  #attempts = 0;
  #closeMs = CLOSE_MS;

  constructor(caller: Caller, sessionTimeoutMs: number) {
    this.#caller = caller;
    this.#assert = caller.clusterAccess.options.diagnostics.assert;
    this.#sessionTimeoutMs = sessionTimeoutMs;
    this.#changes = caller.clusterAccess.clusterUuids.changes;
  }

  /**
   * The owner states that all remaining work under the session uses `retain`. That is unknown for
   * a session of the application, where any ephemeral znode may serve as a lock.
   */
  allow(): void {
    this.#isAllowed = true;
    this.#advance();
  }

  /** Delays the close, for work that relies on the session's znodes. */
  retain(): () => void {
    this.#retainers += 1;
    return () => {
      this.#retainers -= 1;
      if (this.#assert(this.#retainers >= 0, 'a holding stops retaining its session once')) this.#advance();
    };
  }

  /** The session has ended on the client, but may still exist in the cluster. */
  onGivenUp(): void {
    this.#state = 'needed';
    this.#advance();
  }

  get #mayClose(): boolean {
    const { clusterUuids, options } = this.#caller.clusterAccess;
    const isUnused = this.#isAllowed && this.#retainers === 0;
    return isUnused && clusterUuids.changes === this.#changes && !options.drain.graceOver.aborted;
  }

  #advance(): void {
    if (this.#state !== 'needed' || !this.#mayClose || this.#attempts === ATTEMPTS_MAX) return;
    this.#state = 'running';
    const run = async (): Promise<void> => {
      stopListening();
      this.#state = (await this.#attempt()) === 'retry' ? 'needed' : 'unneeded';
      this.#advance();
    };
    const timer = backgroundTimeout(() => void run(), backoffMs(++this.#attempts));
    const stopListening = onAbort(this.#caller.clusterAccess.options.drain.graceOver, () => clearTimeout(timer));
  }

  async #attempt(): Promise<'retry' | 'done'> {
    if (!this.#assert(this.#caller.pipeline.hasEnded, 'a session ends on the client first')) return 'done';
    // Unlike a call, the poll lets the process exit during the outage.
    const cluster = await pollMembers(this.#caller.clusterAccess);
    if (cluster !== 'available') return cluster === 'refused' ? 'done' : 'retry';
    // Writes get as long as the session would have lasted.
    const withinMs = this.#sessionTimeoutMs;
    await new Handover(this.#caller, withinMs).untilWritten(undefined, { withinMs });
    const { graceOver } = this.#caller.clusterAccess.options.drain;
    // The session would expire anyway, so an exclusion that fails changes nothing.
    await this.#caller.excludeAbandonedWrites(graceOver, this.#sessionTimeoutMs, () => undefined);
    if (!this.#mayClose) return 'retry';
    try {
      await this.#send();
      return 'done';
    } catch (error) {
      this.#closeMs = Math.min(2 * this.#closeMs, this.#sessionTimeoutMs);
      return isZklError(error) && error.retryable ? 'retry' : 'done';
    }
  }

  /** The request is unary, because attaching a stream would restart the session's timeout. */
  #send(): Promise<void> {
    const request = () => ({ session: keepAliveOf(this.#caller.pipeline.hello(0n))!.session! });
    return this.#caller.clusterAccess.askLeader(
      { method: SessionService.method.close, traffic: 'sessions', request, result: () => undefined },
      { timeoutMs: this.#closeMs },
    );
  }
}
