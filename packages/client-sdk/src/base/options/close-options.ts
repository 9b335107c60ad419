import type { ClientLogFields } from '../api/client-options.ts';
import { describeValue, integerOption } from './validate.ts';

/** Options of `close` of a client or a job. */
export interface CloseOptions {
  /**
   * How long running functions of `withLock`, `withPermit`, `runOnce` and jobs may continue before
   * their signals are aborted, in milliseconds: 0 to 86,400,000. A client's `drainTimeoutMs` counts
   * from then. Default: half of `drainTimeoutMs` for `runOnce` and jobs, and 0 for the others.
   */
  readonly graceMs?: number | undefined;
}

const GRACE_MS_MAX = 86_400_000;

/**
 * Reads the argument of `close`. As a listener, it receives any value: the name of a signal, an
 * exit code, an event or a result. So what only looks like a grace period is reported, and ignored.
 *
 * A `close` must declare no required parameter: Fastify and test runners would take a function with
 * a greater `length` for one that calls back, and wait for that forever.
 *
 * @throws {@link BadArgumentsError} for an invalid `graceMs`.
 */
export function graceMsOf(
  options: unknown,
  diagnostics?: { report(fields: ClientLogFields, what: string): void },
): number | undefined {
  const given: CloseOptions = typeof options === 'object' && options !== null ? options : {};
  if (given.graceMs !== undefined) return integerOption('graceMs', given.graceMs, 0, GRACE_MS_MAX, 0);
  const isTemporal = Object.prototype.toString.call(options).startsWith('[object Temporal.');
  const isTime = isTemporal || (typeof options === 'number' && options >= 1_000 && options <= GRACE_MS_MAX);
  const ignored = isTime ? options : Object.keys(given).find((name) => name !== 'graceMs' && /^grace/i.test(name));
  if (ignored !== undefined)
    diagnostics?.report(
      { event: 'argument_ignored' },
      `close() has ignored ${describeValue(ignored)}, and gives no grace period. Pass { graceMs } for one`,
    );
  return undefined;
}
