import { waitTimeout } from '../api/zkl-error.ts';
import { onAbort } from './on-abort.ts';

/** The longest delay that `setTimeout` supports. Longer timeouts use a chain of timers. */
export const TIMER_MS_MAX = 2_147_483_647;

/**
 * In browsers without `Symbol.dispose`, compiled `using` statements look for this registered
 * symbol.
 */
export const dispose: typeof Symbol.dispose = Symbol.dispose ?? (Symbol.for('Symbol.dispose') as typeof Symbol.dispose);

/** The same for `await using`. Sessions and holdings do not have the registered symbol. */
export const asyncDispose: typeof Symbol.asyncDispose =
  Symbol.asyncDispose ?? (Symbol.for('Symbol.asyncDispose') as typeof Symbol.asyncDispose);

/**
 * Combines several signals and a timeout into one signal. It is aborted with the reason of the
 * first signal that is aborted, or with a `TimeoutError`. It replaces `AbortSignal.timeout` and
 * `AbortSignal.any`; the latter holds its sources weakly, and in some runtimes loses a timeout or a
 * signal whose controller was garbage-collected.
 *
 * Release the result when you are done with it, with `using` or {@link JoinedSignal.release}. Until
 * then its timeout keeps the process alive. An aborted signal is released automatically.
 *
 * @param signals - Undefined entries are ignored.
 * @param timeoutMs - No timeout if omitted or `Infinity`.
 *
 * @example
 * ```ts
 * import { joinSignals } from '@zkl/client-sdk/internal/signals';
 *
 * const stop = new AbortController();
 * using either = joinSignals([stop.signal], 5_000);
 * const response = await fetch('https://example.org/', { signal: either.signal });
 * if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * ```
 */
export function joinSignals(signals: Iterable<AbortSignal | undefined>, timeoutMs?: number): JoinedSignal {
  return new JoinedSignal(signals, timeoutMs);
}

/** The result of {@link joinSignals}. */
export class JoinedSignal implements Disposable {
  readonly #controller = new AbortController();
  readonly #leave: (() => void)[] = [];

  /**
   * See {@link joinSignals}.
   *
   * @param onTimeout - The message of the `TimeoutError`, or a function that creates the error.
   */
  constructor(
    signals: Iterable<AbortSignal | undefined>,
    timeoutMs = Number.POSITIVE_INFINITY,
    onTimeout: string | (() => unknown) = 'The operation was aborted due to timeout',
  ) {
    for (const signal of signals) {
      if (signal === undefined) continue;
      this.#leave.push(onAbort(signal, () => this.#abort(signal.reason)));
      if (this.signal.aborted) return;
    }
    const reason = typeof onTimeout === 'string' ? () => waitTimeout(onTimeout) : onTimeout;
    if (timeoutMs < Number.POSITIVE_INFINITY) this.#leave.push(after(timeoutMs, () => this.#abort(reason())));
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /**
   * Detaches from the source signals and cancels the timer. This does not abort the signal, and
   * nothing aborts it afterwards. Idempotent.
   */
  release(): void {
    for (const leave of this.#leave.splice(0)) leave();
  }

  [dispose](): void {
    this.release();
  }

  #abort(reason: unknown): void {
    this.release();
    this.#controller.abort(reason);
  }
}

/** Like `setTimeout`, but for a delay of any length. Returns a function that cancels it. */
function after(ms: number, callback: () => void): () => void {
  let leftMs = ms;
  let timer: ReturnType<typeof setTimeout>;
  const arm = (): void => {
    const partMs = Math.min(leftMs, TIMER_MS_MAX);
    leftMs -= partMs;
    timer = setTimeout(leftMs > 0 ? arm : callback, partMs);
  };
  arm();
  return () => clearTimeout(timer);
}
