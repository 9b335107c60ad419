import { isError } from '@zkl/wire/internal';
import { onAbort } from '../../base/signals/on-abort.ts';

/** Why a wait ended without a result. */
export type Ended = 'elapsed' | 'aborted' | 'closed';

/** The outcome of a wait. */
export type Waited<T> = { readonly kind: 'result'; readonly value: T } | { readonly kind: Ended };

/** Starts an operation to wait for, and returns a function that cancels it. */
export type StartWait<T> = (resolve: (value: T) => void) => () => void;

/**
 * The deadline and the interruptions of one call: its abort signal, and the closing of the client.
 * A call waits for one thing at a time, so one timer and one listener serve all its attempts.
 */
export class CallContext {
  readonly timeoutMs: number;
  readonly #deadlineAtMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #leaveSignal: (() => void) | undefined;
  #interrupted: 'aborted' | 'closed' | undefined;
  #onInterrupt: (() => void) | undefined;

  constructor(timeoutMs: number, signal: AbortSignal | undefined) {
    this.timeoutMs = timeoutMs;
    this.#deadlineAtMs = performance.now() + timeoutMs;
    this.#signal = signal;
    if (signal !== undefined) this.#leaveSignal = onAbort(signal, () => this.interrupt('aborted'));
  }

  get abortReason(): unknown {
    return this.#signal?.reason as unknown;
  }

  get interrupted(): 'aborted' | 'closed' | undefined {
    return this.#interrupted;
  }

  /**
   * 0 if the deadline has passed or is less than a millisecond away, which is a timer's resolution.
   */
  get remainingMs(): number {
    const remainingMs = this.#deadlineAtMs - performance.now();
    return remainingMs < 1 ? 0 : remainingMs;
  }

  /**
   * Waits for a result for at most `limitMs`, and never beyond the deadline.
   *
   * @param start - Called immediately. Its cancel function is called if the wait ends without a
   *   result.
   * @param mayGoOn - Called when `limitMs` has passed; true extends the wait by another `limitMs`.
   *   Default: false.
   */
  wait<T>(limitMs: number, start: StartWait<T>, mayGoOn?: () => boolean): Promise<Waited<T>> {
    if (this.#interrupted !== undefined) return Promise.resolve({ kind: this.#interrupted });
    return new Promise((resolve, reject) => {
      let giveUp: (() => void) | undefined = undefined;
      const end = (waited: Waited<T>): void => {
        clearTimeout(timer);
        this.#onInterrupt = undefined;
        if (waited.kind !== 'result') giveUp?.();
        resolve(waited);
      };
      let dueAtMs = 0;
      const startPeriod = (): void => {
        dueAtMs = performance.now() + Math.min(limitMs, this.remainingMs);
        arm();
      };
      const arm = (): void => {
        timer = setTimeout(onElapsed, Math.max(0, Math.ceil(dueAtMs - performance.now())));
      };
      const onElapsed = (): void => {
        // Timers start from the event loop's cached time, so they can fire early in a busy process.
        if (performance.now() < dueAtMs) arm();
        else if (this.remainingMs > 0 && mayGoOn?.() === true) startPeriod();
        else end({ kind: 'elapsed' });
      };
      let timer: ReturnType<typeof setTimeout> | undefined = undefined;
      startPeriod();
      this.#onInterrupt = () => end({ kind: this.#interrupted ?? 'closed' });
      try {
        giveUp = start((value) => end({ kind: 'result', value }));
      } catch (error) {
        clearTimeout(timer);
        this.#onInterrupt = undefined;
        reject(isError(error) ? error : new Error(String(error)));
      }
    });
  }

  /** Sleeps for `ms`, unless the call is interrupted or reaches its deadline. */
  async pause(ms: number): Promise<Ended> {
    const waited = await this.wait<never>(ms, () => () => undefined);
    return waited.kind === 'result' ? 'elapsed' : waited.kind;
  }

  interrupt(reason: 'aborted' | 'closed'): void {
    this.#interrupted ??= reason;
    this.#onInterrupt?.();
  }

  /** Releases the signal. Must be called when the call has finished. */
  dispose(): void {
    this.#leaveSignal?.();
  }
}

/**
 * Waits for the client's housekeeping as part of a call. Awaiting it directly would ignore the
 * call's signal, and let the process exit meanwhile: see `keep-process-alive.ts`.
 */
export function awaitHousekeeping<T>(context: CallContext, done: Promise<T>): Promise<Waited<T>> {
  return context.wait<T>(Number.POSITIVE_INFINITY, (resolve) => {
    void done.then(resolve);
    return () => undefined;
  });
}
