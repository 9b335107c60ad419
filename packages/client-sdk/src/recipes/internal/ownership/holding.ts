import type { Session } from '../../../client/api/session.ts';
import { promiseTry } from '../../../base/promises/promise-try.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import { SignalUse } from '../../../engine/work/abort-signal-tracking.ts';
import type { HandoverOptions } from '../../../engine/handover.ts';
import { SignalCarrier, type Ownership, type Work } from '../../../engine/work/run-user-function.ts';
import type { OnLoss } from './deletion-watch.ts';
import { deferredCloseOf, drainOf } from '../internals-of.ts';

/** Options that limit the wait for a lock, a permit or a leadership. */
export interface AcquireOptions {
  /**
   * Aborts the wait, which then rejects with the signal's reason. Anything that was acquired in the
   * meantime is released.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Aborts the wait after this many milliseconds, with a `DOMException` named `TimeoutError`, which
   * has a `cause` if the cluster was unavailable. A very short timeout also fails for a free lock:
   * use `ifAvailable` or `tryAcquire` to avoid waiting. Default: no timeout.
   */
  readonly timeoutMs?: number | undefined;
}

/** Ownership of a lock, a semaphore permit or a leadership. */
export interface Holding extends AsyncDisposable {
  /**
   * The fencing token, which always increases from one holder to the next. Present it with every
   * access to the protected resource, including reads: see "Protect a resource" in docs/locks.md.
   */
  readonly token: bigint;
  /**
   * Aborted when ownership is lost or may be lost: it was released, the session expired on the
   * client, or another client deleted the znode. In the first two cases the signal is aborted
   * before another client can become the holder, unless the session has `endsWithConnection` and
   * its connection was cut. Check it after every `await` or long computation: `aborted` and
   * `throwIfAborted()` compare the session's expiry with the clock. It is also aborted when the
   * client starts to close. Ownership then continues, and `close()` waits for the release. It also
   * continues if a lock is cancelled, for which the reason is a `CANCELLED` error.
   */
  readonly signal: AbortSignal;
  /**
   * Releases ownership, and resolves when other clients can acquire it. Further calls have no
   * effect. If the cluster refuses the release, the promise rejects, and the client keeps retrying
   * in the background for as long as the session lasts.
   *
   * It first waits for the client's earlier writes, for as long as the session lasts. Every other
   * handover of work waits for them too, with these conditions:
   *
   * - For a write that was given up, it waits until the cluster would refuse a late copy.
   * - A recipe's write, such as `claim` or `enqueue`, counts until it has settled. A new queue
   *   item does not wait for its later steps, such as creating parents below feature level 8.
   * - `withLock`, `runOnce`, jobs and redlock's `using` wait for their function's updates, but not
   *   for those that other code has queued. On a znode with a long queue of updates, the async
   *   context decides which are the function's.
   * - Handles, items, terms and partitions wait for all updates, and so does everything in
   *   browsers.
   * - Nothing waits for an `update` whose function waits for I/O or a timer, or for the updates
   *   behind it.
   * - If the process exits during `close()`, releases are sent at once. An item or an
   *   acknowledgement that waits for an update, or for a write of another session or of the client
   *   itself, is dropped, because it would state that this work is done.
   */
  release(): Promise<void>;
}

/**
 * How long after acquisition the holder starts watching its znode for deletion, in milliseconds.
 * Most locks are released sooner, and so never pay for the watch.
 */
const WATCH_AFTER_MS = 25;

/** @param handover - Set if the holder may have writes that the deletion must wait for. */
type DeleteZnode = (handover: HandoverOptions | undefined) => Promise<void>;

/** A {@link Holding} tied to a session. Its signal is costly, and so created on first use. */
export class SessionHolding extends SignalCarrier implements Holding, Ownership {
  readonly token: bigint;
  readonly #session: Session;
  readonly #deleteZnode: DeleteZnode;
  /** Asks the holder to stop because the client is closing. Ownership continues meanwhile. */
  readonly #stop: AbortSignal;
  /** A lost holding retains its session too: only the release shows that its work has stopped. */
  readonly #stopRetaining: (() => void) | undefined;
  /** One or two callbacks, for which a set is several times as large. */
  #onStop: readonly (() => void)[] = [];
  #hasBackgroundWork = false;
  #use: SignalUse | undefined;
  #leaveStop: (() => void) | undefined;
  #onEnd: ((reason: unknown) => void) | undefined;
  #controller: AbortController | undefined;
  #leaveSession: (() => void) | undefined;
  #followTimer: ReturnType<typeof setTimeout> | undefined;
  #stopFollowing: (() => void) | undefined;
  /** Why the holder was first asked to stop, which is the reason of the signal. */
  #stopped: { readonly reason: unknown } | undefined;
  /** Why ownership ended, once it has. */
  #ended: { readonly reason: unknown } | undefined;
  #released: Promise<void> | undefined;
  #leaveDrain: (() => void) | undefined;

  /**
   * @param deleteZnode - Deletes the znode. Does nothing if the session is over, because the
   *   cluster then deletes the znode.
   * @param follow - Registers a callback for when another client deletes the znode, or already has.
   *   Returns a function that unsubscribes.
   */
  constructor(
    session: Session,
    token: bigint,
    deleteZnode: DeleteZnode,
    follow?: (callback: OnLoss) => () => void,
    stop: AbortSignal = drainOf(session).workSignal('open-ended'),
  ) {
    // This is the signal of a handle. A function gets its signal from its `Work` instead.
    super(() => this.#take());
    this.token = token;
    this.#session = session;
    this.#deleteZnode = deleteZnode;
    this.#stop = stop;
    this.#stopRetaining = deferredCloseOf(session)?.retain();
    if (follow !== undefined) this.#watchLater(follow);
  }

  get stopWithinMs(): number {
    return this.#session.timeoutMs;
  }

  /** The signal for zkl's own use, which does not count as taken by the application. */
  get untrackedSignal(): AbortSignal {
    this.#check();
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#stopped !== undefined) this.#controller.abort(this.#stopped.reason);
    }
    return this.#controller.signal;
  }

  /** Like `onAbort` for the signal, but does not create it. The callback must not throw. */
  onStop(callback: () => void): () => void {
    this.#check();
    if (this.#stopped === undefined) this.#onStop = this.#onStop.concat(callback);
    else callback();
    return () => void (this.#onStop = this.#onStop.filter((other) => other !== callback));
  }

  /** Why the holding has ended, if it has. A closing client aborts the signal before the end. */
  get ended(): { readonly reason: unknown } | undefined {
    this.#check();
    return this.#ended;
  }

  /** Sets the function that is called when ownership ends. */
  onEnd(callback: (reason: unknown) => void): void {
    this.#onEnd = callback;
    this.#check();
  }

  /** Makes a closing client keep the session until this is released or lost. */
  asHandle(path: string): this {
    if (this.ended === undefined) this.#leaveDrain = drainOf(this.#session).addHandle(path);
    return this;
  }

  /** Nothing shows when such work has stopped, so a session that is given up is left to expire. */
  continueInBackground(): void {
    this.#hasBackgroundWork = this.ended === undefined;
  }

  /** From now on, the deletion of the znode is not reported as a loss. */
  expectDeletion(): void {
    clearTimeout(this.#followTimer);
    this.#stopFollowing?.();
    this.#stopFollowing = undefined;
  }

  release(): Promise<void> {
    return (this.#released ??= this.#release({ isRelease: true }));
  }

  /** For a holding whose work was one function, which has ended. */
  releaseAfter({ origin }: Work): Promise<void> {
    return (this.#released ??= this.#release({ isRelease: true, origin }));
  }

  /** For a holding that the application never had, or whose writes were already waited for. */
  releaseAtOnce(): Promise<void> {
    return (this.#released ??= this.#release(undefined));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  /** Brings the state up to date, and subscribes to its changes at the first call. */
  #check(): void {
    // Reading the session's signal checks the clock, which detects an expiry whose timer is late.
    const { signal } = this.#session;
    if (signal.aborted) this.#onSessionEnd();
    if (this.#ended !== undefined || this.#leaveSession !== undefined) return;
    this.#leaveSession = onAbort(signal, () => this.#onSessionEnd());
    this.#leaveStop = onAbort(this.#stop, () => this.abort(this.#stop.reason));
  }

  #take(): AbortSignal {
    this.#use ??= new SignalUse(this.untrackedSignal, { check: () => this.untrackedSignal });
    return this.#use.take();
  }

  #watchLater(follow: (callback: OnLoss) => () => void): void {
    this.#followTimer = setTimeout(() => {
      this.#followTimer = undefined;
      const stop = follow((failure) => this.#onZnodeLost(failure));
      if (this.#ended === undefined) this.#stopFollowing = stop;
      else stop();
    }, WATCH_AFTER_MS);
  }

  /** Handles the loss of the znode. If the session has ended, that is reported as the reason. */
  #onZnodeLost(failure: Error | undefined): void {
    if (this.#session.signal.aborted) this.#onSessionEnd();
    else this.#end(failure ?? new Error("Ownership was lost: the holder's znode was deleted"));
  }

  #onSessionEnd(): void {
    this.#end(this.#session.signal.reason);
  }

  #release(handover: HandoverOptions | undefined): Promise<void> {
    return promiseTry(() => {
      // Abort the local signal first, so that it fires before another client can acquire.
      this.#end(RELEASED_REASON);
      if (!this.#hasBackgroundWork || !this.#session.signal.aborted) this.#stopRetaining?.();
      try {
        return this.#deleteZnode(handover);
      } finally {
        // A closing client limits the wait for the reply, which in an outage outlasts its timeout.
        this.#leaveDrain?.();
      }
    });
  }

  #end(reason: unknown): void {
    if (this.#ended !== undefined) return;
    this.#ended = { reason };
    this.#onEnd?.(reason);
    this.#leaveStop?.();
    this.#leaveSession?.();
    this.expectDeletion();
    this.abort(reason);
    if (reason !== RELEASED_REASON) this.#leaveDrain?.();
  }

  /** Aborts the signal. Ownership continues. */
  abort(reason: unknown): void {
    if (this.#stopped !== undefined) return;
    this.#stopped = { reason };
    for (const callback of this.#onStop) callback();
    this.#controller?.abort(reason);
  }
}

/** The abort reason of a holding's signal after `release`. */
export const RELEASED_REASON = new Error('Ownership was released by the holder');
