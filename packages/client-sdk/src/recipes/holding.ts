import type { Session } from '../api/session.js';
import { onAbort } from '../signals/on-abort.js';
import type { OnLoss } from './own-znode.js';

/** How long to wait until something is acquired. */
export interface AcquireOptions {
  /**
   * Ends the wait, which then rejects with the reason of the signal. What was acquired meanwhile is
   * given back.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Ends the wait after so many milliseconds, with the platform's `TimeoutError`. Default: never.
   */
  readonly timeoutMs?: number | undefined;
}

/** Something that is held: a lock, a permit, a leadership. */
export interface Holding extends AsyncDisposable {
  /**
   * The fencing token. It grows from each holder to the next, for ever. Whatever the lock guards
   * must refuse a token below the highest one that it has seen (see `fencing`).
   */
  readonly token: bigint;
  /**
   * Aborted when the lock is no longer held, or may not be: it was released, the session expired
   * here, or somebody deleted the znode. In the first two cases that is before anybody else can
   * hold it. Look at it again after every pause: it looks at the clock when it is read.
   */
  readonly signal: AbortSignal;
  /**
   * Gives it back. Resolves when others can have it. Releasing it again does nothing. When the
   * cluster refuses, it rejects, and the client goes on trying for as long as the session lasts.
   */
  release(): Promise<void>;
}

/**
 * How long something is held before it is watched whether somebody takes it away, in milliseconds.
 * Most is given back before.
 */
const FOLLOW_AFTER_MS = 25;

/** {@link Holding} of one session. It costs next to nothing until somebody asks for its signal. */
export class SessionHolding implements Holding {
  readonly token: bigint;
  readonly #session: Session;
  readonly #giveBack: () => Promise<void>;
  #controller: AbortController | undefined;
  #leaveSession: (() => void) | undefined;
  #stopFollowing: (() => void) | undefined;
  /** Why it is held no more. */
  #ended: { readonly reason: unknown } | undefined;
  #released: Promise<void> | undefined;

  /**
   * @param giveBack - Does nothing when the session is over: it took everything with it.
   *
   * @param follow - Calls back when it is taken away by somebody else, also when that was before;
   *   returns how to stop that.
   */
  constructor(
    session: Session,
    token: bigint,
    giveBack: () => Promise<void>,
    follow?: (callback: OnLoss) => () => void,
  ) {
    this.token = token;
    this.#session = session;
    this.#giveBack = giveBack;
    if (follow !== undefined) this.#followLater(follow);
  }

  get signal(): AbortSignal {
    const { signal } = this.#session;
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#ended !== undefined) this.#controller.abort(this.#ended.reason);
      else this.#leaveSession = onAbort(signal, () => this.#onSessionEnd());
    }
    // Asks the session's clock, which a timer that is late does not.
    if (signal.aborted) this.#onSessionEnd();
    return this.#controller.signal;
  }

  release(): Promise<void> {
    this.#released ??= this.#release();
    return this.#released;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  #followLater(follow: (callback: OnLoss) => () => void): void {
    const timer = setTimeout(() => {
      const stop = follow((failure) => this.#onTakenAway(failure));
      if (this.#ended === undefined) this.#stopFollowing = stop;
      else stop();
    }, FOLLOW_AFTER_MS);
    this.#stopFollowing = () => clearTimeout(timer);
  }

  /** A session that ended took it along. */
  #onTakenAway(failure: Error | undefined): void {
    if (this.#session.signal.aborted) this.#onSessionEnd();
    else this.#end(failure ?? new Error("Ownership was lost: the holder's znode was deleted"));
  }

  #onSessionEnd(): void {
    this.#end(this.#session.signal.reason);
  }

  async #release(): Promise<void> {
    // First here, then there.
    this.#end(RELEASED);
    await this.#giveBack();
  }

  #end(reason: unknown): void {
    if (this.#ended !== undefined) return;
    this.#ended = { reason };
    this.#leaveSession?.();
    this.#stopFollowing?.();
    this.#controller?.abort(reason);
  }
}

/** The reason of the signal of what was given back. */
export const RELEASED = new Error('Ownership was released by the holder');
