import { type Client, isZklError, type Watch, type WatchOptions } from '@zkl/client-sdk';
import { showName } from '../output/bytes.js';
import { CommandError } from '../output/explain-error.js';
import type { Output } from '../output/output.js';
import { JOBS_MAX } from '../shell/jobs.js';
import type { Context } from './context.js';

/** What a watch of the command line is told. */
export interface WatchRequest {
  readonly path: string;
  readonly scope: NonNullable<WatchOptions['scope']>;
  readonly from: bigint | undefined;
  readonly data: boolean;
  /** Ends after this many changes. */
  readonly count: number | undefined;
}

/**
 * What goes on with a watch, until there was enough or the signal is aborted. It calls `onReady`
 * once the watch stands.
 */
export type WatchWork<T> = (client: Client, output: Output, signal: AbortSignal, onReady: () => void) => Promise<T>;

/**
 * Works with a watch: in a shell behind the prompt, elsewhere in front. Resolves once that is over;
 * in a shell once the watch stands, so that no change by a later line is missed.
 */
export async function workWithWatch<T>(context: Context, title: string, work: WatchWork<T>): Promise<T | undefined> {
  const { connection, output, shell, signal } = context;
  const client = await connection.client();
  if (!shell) return work(client, output, signal, () => undefined);
  if (shell.jobs.isFull)
    throw new CommandError('TOO_MANY_JOBS', `${JOBS_MAX} jobs are already running`, 'Stop some of them with `stop`.');
  let [isStanding, failure] = [false, undefined as unknown];
  let settle!: () => void;
  const settled = new Promise<void>((resolve) => (settle = resolve));
  const onReady = (): void => {
    isStanding = true;
    settle();
  };
  const job = shell.jobs.start(title, output, async (aside, stopped) => {
    try {
      await work(client, aside, stopped, onReady);
    } catch (error) {
      // Until it stands, its failure is the answer to the line that began it.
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

/** Waits for as long as it takes, and says for what. */
export async function untilStanding(watch: Watch, path: string, output: Output): Promise<void> {
  for (let isTold = false; ; isTold = true) {
    try {
      await watch.ready();
      if (isTold) output.note(output.style.quiet(`watching ${showName(path)}`));
      return;
    } catch (error) {
      // Anything else has ended the watch.
      if (!isZklError(error) || !error.retryable || ENDS_A_WATCH.has(error.code)) throw error;
      if (!isTold)
        output.note(output.style.warn(`The watch is not established yet: waiting for a server. ${error.message}`));
    }
  }
}
