import { type Client, isZklError, type Watch, type WatchOptions } from '@zkl/client-sdk';
import { escapeName } from '../../output/format-value.ts';
import { CommandError } from '../../output/explain-error.ts';
import type { Output } from '../../output/output.ts';
import { JOBS_MAX } from '../../framework/background-jobs.ts';
import type { Context } from '../../framework/context.ts';

/** The parameters of a watch started from the command line. */
export interface WatchRequest {
  readonly path: string;
  readonly scope: NonNullable<WatchOptions['scope']>;
  readonly from: bigint | undefined;
  /** Rejects if `from` is after the last write, for which a watch would wait in silence. */
  readonly checkFrom?: () => Promise<void>;
  readonly data: boolean;
  /** Stop after this many changes. */
  readonly count: number | undefined;
}

/**
 * Consumes a watch until its `count` is reached or the signal is aborted. It must call `onReady`
 * once the watch is established.
 */
export type WatchWork<T> = (client: Client, output: Output, signal: AbortSignal, onReady: () => void) => Promise<T>;

/**
 * Runs `work` in the foreground and resolves when it finishes. In the shell, runs it as a
 * background job instead, and resolves once the watch is established, so that the watch cannot miss
 * a change made by the next command.
 */
export async function workWithWatch<T>(context: Context, title: string, work: WatchWork<T>): Promise<T | undefined> {
  const { connection, output, shell, signal } = context;
  const client = await connection.client();
  if (!shell) return work(client, output, signal, () => undefined);
  if (shell.jobs.isFull)
    throw new CommandError('TOO_MANY_JOBS', `${JOBS_MAX} jobs are already running`, 'Stop some of them with `stop`.');
  let [isStanding, failure] = [false, undefined as unknown];
  const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
  const onReady = (): void => {
    isStanding = true;
    settle();
  };
  const job = shell.jobs.start(title, output, async (aside, stopped) => {
    try {
      await work(client, aside, stopped, onReady);
    } catch (error) {
      // Until the watch is established, a failure belongs to the command that started the job.
      if (isStanding) throw error;
      failure = error;
    } finally {
      settle();
    }
  });
  const onInterrupt = (): void => void shell.jobs.stop(job.id);
  signal.addEventListener('abort', onInterrupt, { once: true });
  await settled;
  signal.removeEventListener('abort', onInterrupt);
  if (failure !== undefined) throw failure as Error;
  signal.throwIfAborted();
  output.note(output.style.quiet(`job ${job.id} is watching; \`stop ${job.id}\` stops it`));
  return undefined;
}

const ENDS_A_WATCH: ReadonlySet<string> = new Set(['TOO_MANY_WATCHES', 'CREDENTIALS_REFUSED', 'TLS_FAILED']);

/**
 * Waits without a timeout until the watch is established, and tells the user about any delay.
 *
 * @returns Whether it has printed that the watch is established, as it does after a delay.
 */
export async function untilRegistered(
  watch: Watch,
  { path, checkFrom }: WatchRequest,
  output: Output,
): Promise<boolean> {
  for (let isTold = false; ; isTold = true) {
    try {
      await checkFrom?.();
      await watch.ready();
      if (isTold) output.note(output.style.quiet(`watching ${escapeName(path)}`));
      return isTold;
    } catch (error) {
      // These errors have terminated the watch, so waiting longer would not help.
      if (!isZklError(error) || !error.retryable || ENDS_A_WATCH.has(error.code)) throw error;
      if (!isTold)
        output.note(output.style.warn(`The watch is not established yet: waiting for a server. ${error.message}`));
    }
  }
}
