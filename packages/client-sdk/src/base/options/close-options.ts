import { badArguments, integerOption, onlyKnown } from './validate.js';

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
const EXIT_CODE_MAX = 255;
const TIME_OPTION = /[Gg]race|drain|timeout|Ms$/;

/**
 * Reads the arguments of `close`. As a listener, it receives any value: the name of a signal, an
 * exit code, an event or a result. So only what looks like a time for the shutdown is checked.
 *
 * @throws {@link BadArgumentsError}
 */
export function graceMsOf(options: unknown, extra?: unknown): number | undefined {
  if (typeof options === 'number' && options > EXIT_CODE_MAX && extra === undefined)
    throw badArguments('Invalid options for close: expected an object', `Call close({ graceMs: ${options} })`);
  if (typeof options !== 'object' || options === null) return undefined;
  if (options.constructor?.name === 'Object' && Object.keys(options).some((name) => TIME_OPTION.test(name)))
    onlyKnown('close', options, ['graceMs']);
  const { graceMs }: CloseOptions = options;
  return graceMs === undefined ? undefined : integerOption('graceMs', graceMs, 0, GRACE_MS_MAX, 0);
}
