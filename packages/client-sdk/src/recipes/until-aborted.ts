import { checkCallOptions } from '../calls/call-arguments.js';
import { isZklError, makeError, type ZklError } from '../api/zkl-error.js';
import { badArguments, show } from '../options/validate.js';
import { joinSignals, type JoinedSignal } from '../signals/join-signals.js';
import { onAbort } from '../signals/on-abort.js';
import type { Watch, WatchEvent } from '../api/watch.js';

/**
 * What a promise comes to, or the signal's reason if that is first. The promise goes on by itself.
 */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const leave = onAbort(signal, () => reject(signal.reason as Error));
    promise.then(resolve, reject).finally(leave);
  });
}

/**
 * Waits for an event. A loop over a watch just ends when the program ends it; who waits for
 * something must not take that for the event.
 *
 * @param signals - Those that end the watch.
 * @throws the reason of the signal that was aborted first; {@link ZklError} `CLIENT_CLOSED`, and
 *   all that ends a watch.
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

/** What it means when a watch just ends, and no signal has ended it. */
export function closedError(): ZklError {
  return makeError({ code: 'CLIENT_CLOSED', message: 'The client was closed', outcome: 'rejected' });
}

/**
 * The caller's signal and timeout as one signal, to be released once it was waited.
 *
 * @param call - Whose options they are, for errors.
 * @throws {@link BadArgumentsError} also when there are other options.
 */
export function limitOf(
  call: string,
  options: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number | undefined },
): JoinedSignal {
  checkCallOptions(call, options, []);
  const { signal, timeoutMs } = options;
  if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs >= 0))
    throw badArguments(`Invalid timeoutMs: ${show(timeoutMs)}`, 'Pass 0 or more milliseconds');
  return joinSignals([signal], timeoutMs);
}

/** The same where most callers wait for as long as it takes: then it costs no signal. */
export function limitIfAny(
  call: string,
  options: { readonly signal?: AbortSignal | undefined; readonly timeoutMs?: number | undefined },
): JoinedSignal | undefined {
  if (options.signal !== undefined || options.timeoutMs !== undefined) return limitOf(call, options);
  checkCallOptions(call, options, []);
  return undefined;
}

/**
 * Why something was given up: the reason of the signal that ended it, in place of the error that
 * says that one did.
 */
export function reasonOf(error: unknown, ...signals: readonly (AbortSignal | undefined)[]): unknown {
  if (!isZklError(error, 'ABORTED')) return error;
  const ended = signals.find((signal) => signal?.aborted === true);
  return ended === undefined ? error : ended.reason;
}
