import { onAbort } from '@zkl/client-sdk/internal/signals';
import { ExecutionError, ResourceLockedError } from './errors.ts';
import type { Lock } from './lock.ts';

/** The signal that `using` passes on. If the lock is lost, it is aborted and `error` is set. */
export type RedlockAbortSignal = AbortSignal & { error?: Error };

/** The delay between attempts to extend a lock, in milliseconds. */
const PAUSE_MS = 50;
/** The longest delay that `setTimeout` supports. */
const TIMER_MS_MAX = 2_147_483_647;

/** Keeps extending a lock until it is released, and aborts its signal if the lock is lost. */
export class KeptLock {
  readonly #controller = new AbortController();
  readonly #duration: number;
  readonly #leadMs: number;
  readonly #leaveClosing: () => void;
  #lock: Lock;
  #cancelNext: (() => void) | undefined;
  /** Cancels the expiry timer. A timer depends on neither the cluster nor the wall clock. */
  #cancelEnd: (() => void) | undefined;
  #extending: Promise<void> | undefined;
  #isReleased = false;
  #isLost = false;

  /**
   * @param leadMs - How long before its expiration the lock is extended.
   * @param closing - Aborts the signal too, but the lock is still extended until it is released.
   */
  constructor(lock: Lock, duration: number, leadMs: number, closing: AbortSignal) {
    this.#leaveClosing = onAbort(closing, () => this.#abort(closing.reason as Error));
    this.#lock = lock;
    this.#duration = duration;
    this.#leadMs = leadMs;
    this.#keep(lock);
  }

  get isReleased(): boolean {
    return this.#isReleased;
  }

  get signal(): RedlockAbortSignal {
    return this.#controller.signal;
  }

  /** Releases the lock, after waiting for any extension in flight so that the two cannot race. */
  async release(): Promise<void> {
    this.#isReleased = true;
    this.#leaveClosing();
    this.#stop();
    await this.#extending;
    this.#stop();
    await this.#lock.release();
  }

  #keep(lock: Lock): void {
    this.#stop();
    this.#lock = lock;
    const leftMs = lock.expiration - Date.now();
    this.#cancelEnd = later(
      () => this.#lose(new ExecutionError('The lock has expired before it could be extended.', [])),
      leftMs,
    );
    this.#cancelNext = later(() => this.#startExtending(), leftMs - this.#leadMs);
  }

  #startExtending(): void {
    this.#extending = this.#extend();
  }

  async #extend(): Promise<void> {
    try {
      this.#keep(await this.#lock.extend(this.#duration));
    } catch (error) {
      if (this.#isLost || this.#isReleased) return;
      if ((error as Error).cause instanceof ResourceLockedError || this.#lock.expiration <= Date.now())
        this.#lose(error as Error);
      else this.#cancelNext = later(() => this.#startExtending(), PAUSE_MS);
    }
  }

  #lose(error: Error): void {
    this.#stop();
    this.#isLost = true;
    this.#abort(error);
  }

  #abort(error: Error): void {
    if (this.signal.error !== undefined) return;
    this.signal.error = error;
    this.#controller.abort();
  }

  #stop(): void {
    this.#cancelNext?.();
    this.#cancelEnd?.();
  }
}

/**
 * Like `setTimeout`, which fires immediately if its delay exceeds 24.8 days, but for any delay.
 * Returns a function that cancels it. The client's drain decides whether the process stays alive.
 */
function later(callback: () => void, delayMs: number): () => void {
  const restMs = delayMs - TIMER_MS_MAX;
  const onTimer = restMs > 0 ? () => (cancel = later(callback, restMs)) : callback;
  const timer = setTimeout(onTimer, Math.max(0, Math.min(delayMs, TIMER_MS_MAX))).unref();
  let cancel = (): void => clearTimeout(timer);
  return () => cancel();
}
