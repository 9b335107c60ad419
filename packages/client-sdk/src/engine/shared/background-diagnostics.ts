/**
 * Watches and recipes wait for as long as the cluster is unavailable, so a wrong address would look
 * like a lock that is never free. This file reports such waits, and every other failure that has no
 * caller to reject, to the application's logger or as process warnings.
 */

import { callGuarded, LOGGERS_HINT, toLoggerAdapter, type LoggerAdapter } from '@zkl/wire/internal';
import { bindContext } from '../../base/runtime/async-context.ts';
import type { ClientLogFields } from '../../base/api/client-options.ts';
import { makeError, type ZklError } from '../../base/api/zkl-error.ts';
import { badArguments, describeValue } from '../../base/options/validate.ts';
import { failureError, attemptsOfRead, isClusterWide, type Problem } from '../../transport/errors/call-failure.ts';
import { loggableError, messageOf } from '../../base/redaction/error-text.ts';

/** Stands in for a missing logger. It receives only the warnings that must not be missed. */
export type DefaultWarning = (message: string, event: string, cause: unknown) => void;

/** How long a recipe's failure counts as current, in milliseconds. Recipes retry sooner. */
const RETRIED_CURRENT_MS = 2_000;
/** A default warning is not repeated within this time, in milliseconds. */
const WARNING_QUIET_MS = 60_000;
/** The most distinct default warnings within that time. It is per event: a flood hides no other. */
const WARNINGS_MAX = 100;

/** The error that describes a failure of a stream. */
export function problemError({ failure, address }: Problem): ZklError {
  return failureError(attemptsOfRead(undefined), failure, address);
}

/** The reports of one client. Reporting never throws. */
export class Diagnostics {
  /** The client's `timeoutMs`, after which a failing wait is reported. */
  readonly timeoutMs: number;
  /** Set by the first failed assertion. All calls then reject with it. */
  failure: ZklError | undefined;
  /** Ends the client after a failed assertion. */
  onFailedAssertion: ((failure: ZklError) => unknown) | undefined;
  readonly #logger: LoggerAdapter | undefined;
  /** The recent default warnings of each event, oldest first, with their times. */
  readonly #warnedAtMs = new Map<string, Map<string, number>>();
  readonly #defaultWarning: DefaultWarning | undefined;
  /** The streams that are needed and not served, each with the time of its first failure. */
  readonly #failing = new Map<object, number>();
  /** All streams of the client share one outage, so that it is logged once. */
  #outage: { isLogged: boolean; isReportedAsLong: boolean } | undefined;
  #retried: { readonly error: unknown; readonly atMs: number } | undefined;

  /** @throws {@link BadArgumentsError} if `logger` is invalid. */
  constructor(logger: unknown, timeoutMs: number, defaultWarning: DefaultWarning | undefined) {
    const write = toLoggerAdapter(logger, (error, message) =>
      this.#warnOnce('logger_failed', 'logger', `The logger failed to write "${message}"`, error),
    );
    if (write === undefined && logger !== undefined && logger !== false)
      throw badArguments(`Invalid logger: ${describeValue(logger)}`, LOGGERS_HINT);
    this.timeoutMs = timeoutMs;
    this.#logger = write && bindContext(write);
    this.#defaultWarning = logger === false ? undefined : defaultWarning;
  }

  get hasLogger(): boolean {
    return this.#logger !== undefined;
  }

  /** The error after which a recipe is retrying now, if any. */
  get retriedError(): unknown {
    const retried = this.#retried;
    return retried && performance.now() - retried.atMs < RETRIED_CURRENT_MS ? retried.error : undefined;
  }

  /**
   * Returns the condition. If that is false, skip what relied on it: the client ends in a
   * microtask, outside the code that has found the bug. An exception could end the process.
   */
  readonly assert = (condition: boolean, invariant: string): boolean => {
    if (condition || this.failure !== undefined) return condition;
    const message = `The client was closed by a bug in zkl (client assertion failed: ${invariant})`;
    const hint = 'Create a new client, and report this error';
    const err = (this.failure = makeError({ code: 'CLIENT_CLOSED', message, outcome: 'rejected', hint }));
    const report = (cause: unknown): void => this.report({ event: 'client_failed', err: cause }, 'The client failed');
    queueMicrotask(() => callGuarded(() => this.onFailedAssertion?.(err), report));
    report(err);
    // Tests and the simulator listen, because they tolerate calls that reject.
    (globalThis as Record<symbol, typeof report | undefined>)[Symbol.for('zkl.onFailedAssertion')]?.(err);
    return false;
  };

  /** Logs a warning with its cause. */
  log(fields: ClientLogFields, what: string): void {
    const { err } = fields;
    this.#write('warn', err === undefined ? fields : { ...fields, err: loggableError(err) }, withCause(what, err));
  }

  /**
   * Reports a failure that must not be missed: to the logger, or else as one default warning.
   *
   * @param key - Warnings with the same key count as repetitions.
   */
  report(fields: ClientLogFields, what: string, key = what): void {
    if (this.hasLogger) this.log(fields, what);
    else this.#warnOnce(fields.event, key, what, fields.err);
  }

  /** Reports a switch to a restore of other data, given the old and the new cluster UUID. */
  reportReplaced(before = 'unknown', now = 'unknown'): void {
    this.report(
      { event: 'cluster_replaced' },
      `The zkl cluster was replaced: its UUID changed from ${before} to ${now}. It was restored ` +
        'from a backup with another UUID, so earlier data may be missing. Check that it was the right backup',
    );
  }

  /**
   * Wraps a callback of the application. It runs in the current async context, and its exception or
   * rejection is reported and has no other effect.
   *
   * @param name - The method or option that takes the callback.
   * @throws {@link BadArgumentsError} if it is not a function.
   */
  guard<A extends unknown[]>(name: string, callback: (...values: A) => unknown, path?: string): (...values: A) => void {
    if (typeof callback !== 'function')
      throw badArguments(`Invalid ${name}: ${describeValue(callback)}`, 'Pass a function');
    const what = `The ${name} callback${path === undefined ? '' : ` for ${path}`} failed`;
    const onFailure = (err: unknown): void =>
      this.report({ event: 'callback_failed', err, ...(path && { path }) }, what);
    return bindContext((...values: A) => callGuarded(() => callback(...values), onFailure));
  }

  /**
   * A stream that is needed has failed, and is about to be opened again.
   *
   * @param event - What to log. Undefined while it is too early to tell.
   */
  onFailure(stream: object, problem: Problem, event: 'connection_lost' | 'connection_failed' | undefined): void {
    const outage = (this.#outage ??= { isLogged: false, isReportedAsLong: false });
    const sinceMs = this.#failing.get(stream) ?? performance.now();
    this.#failing.set(stream, sinceMs);
    const { failure } = problem;
    // A server that is throttled or out of disk space is still connected.
    const isConnected = failure.kind === 'refused' && isClusterWide(failure.detail?.code ?? '');
    if (event !== undefined && !outage.isLogged && !isConnected) {
      outage.isLogged = true;
      const what = event === 'connection_lost' ? 'lost its connection to zkl' : 'cannot connect to zkl';
      this.log({ event, err: problemError(problem) }, `The client ${what}, and keeps trying`);
    }
    if (!outage.isReportedAsLong && performance.now() - sinceMs >= this.timeoutMs)
      this.#reportLongWait(problemError(problem), sinceMs);
  }

  /** A stream is no longer needed. */
  onIdle(stream: object): void {
    this.#failing.delete(stream);
  }

  /** A stream has received a reply. This is called for every message, so it must be cheap. */
  onServed(stream: object, serverId: number): void {
    if (this.#outage === undefined) return;
    this.#failing.delete(stream);
    if (this.#failing.size > 0) return;
    const { isLogged, isReportedAsLong } = this.#outage;
    this.#outage = undefined;
    if (isLogged || isReportedAsLong)
      this.#write('info', { event: 'connection_restored' }, `The client is connected to zkl server ${serverId}`);
  }

  /**
   * Returns the function that a recipe calls with each error after which it tries again.
   *
   * @param waitsFromStart - Whether the loop only waits for zkl. Other loops also lead or queue
   *   between errors, so their wait begins with an error, and ends if no other follows in time.
   */
  trackRetries(waitsFromStart: boolean): (error: unknown) => void {
    let sinceMs = performance.now();
    let lastMs = -Infinity;
    let isReported = false;
    return (error) => {
      const atMs = performance.now();
      if (!waitsFromStart && atMs - lastMs > this.timeoutMs + RETRIED_CURRENT_MS) [sinceMs, isReported] = [atMs, false];
      lastMs = atMs;
      this.#retried = { error, atMs };
      if (isReported || atMs - sinceMs < this.timeoutMs) return;
      isReported = true;
      if (this.#outage?.isReportedAsLong !== true) this.#reportLongWait(error, sinceMs);
    };
  }

  #reportLongWait(err: unknown, sinceMs: number): void {
    if (this.#outage !== undefined) this.#outage.isReportedAsLong = true;
    const seconds = Math.round((performance.now() - sinceMs) / 100) / 10;
    this.report(
      { event: 'still_waiting', err },
      `The client has waited for zkl for ${seconds} s, and keeps trying`,
      'outage',
    );
  }

  #write(level: 'info' | 'warn', fields: ClientLogFields, message: string): void {
    const logger = this.#logger;
    // A logger that calls back into the client must not interrupt a reconnect or an expiry.
    if (logger !== undefined) queueMicrotask(() => logger(level, fields, message));
  }

  #warnOnce(event: string, key: string, what: string, cause: unknown): void {
    const nowMs = performance.now();
    const recent = this.#warnedAtMs.get(event) ?? new Map<string, number>();
    for (const [old, atMs] of recent) if (nowMs - atMs >= WARNING_QUIET_MS) recent.delete(old);
    if (recent.has(key) || recent.size >= WARNINGS_MAX) return;
    this.#warnedAtMs.set(event, recent.set(key, nowMs));
    this.#defaultWarning?.(withCause(what, cause), event, cause);
  }
}

function withCause(what: string, cause: unknown): string {
  return cause === undefined ? what : `${what}. ${messageOf(cause)}`;
}
