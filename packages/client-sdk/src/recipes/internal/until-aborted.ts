import { isError } from '@zkl/wire/internal';
import { checkCallOptions } from '../../base/options/call-arguments.ts';
import { isZklError, recaptureStack, waitTimeout } from '../../base/api/zkl-error.ts';
import { badArguments, describeValue } from '../../base/options/validate.ts';
import { JoinedSignal, dispose } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import type { Watch, WatchEvent } from '../../base/api/watch.ts';
import { drainOf, internalsOf } from './internals-of.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import { closedError, type Wait } from '../../engine/work/shutdown-drain.ts';

/**
 * Settles like `promise`, or rejects with the signal's reason if the signal is aborted first. The
 * underlying operation is not cancelled.
 */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const leave = onAbort(signal, () => reject(signal.reason as Error));
    promise.then(
      (value) => {
        leave();
        resolve(value);
      },
      (error: Error) => {
        leave();
        reject(error);
      },
    );
  });
}

/**
 * Waits for a matching watch event. A loop over a watch finishes normally when the application
 * stops the watch; this function throws in that case, so that the caller cannot mistake it for the
 * event.
 *
 * @param signals - The signals that can stop the watch.
 * @throws the reason of the first aborted signal; {@link ZklError} `CLIENT_CLOSED`, and any error
 *   that stops a watch.
 */
export async function untilEvent(
  watch: Watch,
  isAwaited: (event: WatchEvent) => boolean | Promise<boolean>,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  for await (const event of watch) if (await isAwaited(event)) return;
  for (const signal of signals) signal?.throwIfAborted();
  throw closedError();
}

/**
 * Combines the caller's signal, its timeout and the client's shutdown into one signal. If the
 * cluster is unavailable at the timeout, the `TimeoutError` has the failure as its `cause`.
 *
 * @param call - The name of the calling method, for error messages.
 * @param path - The path that the caller waits for, which the `TimeoutError` names.
 * @param via - The client or session on which the caller waits.
 * @param what - Decides when a shutdown ends the wait: see `Drain.wait`.
 * @throws {@link BadArgumentsError} if an option is invalid or unknown.
 */
export function waitLimitOf(
  call: string,
  path: string,
  options: CallOptions,
  via: object,
  what?: 'lock' | 'event',
): Wait {
  checkCallOptions(call, options, []);
  const { signal, timeoutMs = Infinity } = options;
  if (!(typeof timeoutMs === 'number' && timeoutMs >= 0))
    throw badArguments(`Invalid timeoutMs: ${describeValue(timeoutMs)}`, 'Pass 0 or more milliseconds');
  const wait = drainOf(via).wait(what);
  if ((signal ?? wait.signal) === wait.signal && timeoutMs === Infinity) return wait;
  let timeout: DOMException | undefined;
  const joined = new JoinedSignal([signal, wait.signal], timeoutMs, () => {
    // A request that is merely on its way when a short wait ends is not the cluster's fault.
    const cause = internalsOf(via).stalledBy(Math.min(500, Math.max(100, timeoutMs / 2)));
    const why = isError(cause) ? `, because the cluster did not serve the request. ${cause.message}` : '';
    timeout = waitTimeout(`Timed out after ${timeoutMs} ms while waiting for ${path}${why}`, path);
    return cause === undefined ? timeout : Object.assign(timeout, { cause });
  });
  const release = (): void => {
    joined.release();
    wait[dispose]();
    // The error was created in a timer. Here it passes the function that the application awaits.
    recaptureStack(timeout, release);
  };
  return { signal: joined.signal, [dispose]: release };
}

/**
 * Replaces an `ABORTED` error with the reason of the signal that caused it. Other errors are
 * returned unchanged.
 */
export function reasonOf(error: unknown, ...signals: readonly (AbortSignal | undefined)[]): unknown {
  if (!isZklError(error, 'ABORTED')) return error;
  const ended = signals.find((signal) => signal?.aborted === true);
  return ended === undefined ? error : ended.reason;
}
