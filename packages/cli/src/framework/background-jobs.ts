import type { Output } from '../output/output.ts';
import { showError } from '../output/show-error.ts';

/** Maximum number of concurrent jobs in one shell. */
export const JOBS_MAX = 100;

/** A background job: a watch, or a held lock. */
export interface Job {
  readonly id: number;
  /** The command line that started the job. */
  readonly title: string;
}

/**
 * The body of a job. It runs until it is done or the signal is aborted. Writing to `output` does
 * not disturb the line that the user is typing.
 */
export type JobWork = (output: Output, signal: AbortSignal) => Promise<void>;

interface RunningJob extends Job {
  readonly abort: AbortController;
  readonly ended: Promise<void>;
}

/** The background jobs of one shell. They are stopped when the shell exits. */
export class BackgroundJobs {
  readonly #output: Output;
  readonly #onFailure: ((code: number) => void) | undefined;
  readonly #running = new Map<number, RunningJob>();
  #lastId = 0;

  /**
   * @param output - The output of jobs, which writes above the prompt.
   * @param onFailure - Gets the exit code of each job that fails.
   */
  constructor(output: Output, onFailure?: (code: number) => void) {
    this.#output = output;
    this.#onFailure = onFailure;
  }

  /** The running jobs, oldest first. */
  list(): Job[] {
    return [...this.#running.values()].map(({ id, title }) => ({ id, title }));
  }

  get isFull(): boolean {
    return this.#running.size >= JOBS_MAX;
  }

  /** Starts a job. If it fails, the error is printed like that of a command. */
  start(title: string, output: Output, work: JobWork): Job {
    const id = (this.#lastId += 1);
    const abort = new AbortController();
    const ended = this.#run(work, this.#output.withJson(output.json), abort.signal, title).finally(() =>
      this.#running.delete(id),
    );
    this.#running.set(id, { id, title, abort, ended });
    return { id, title };
  }

  /**
   * Stops one job, or all of them, and waits until they have finished.
   *
   * @returns The stopped jobs.
   */
  async stop(id?: number): Promise<Job[]> {
    const stopped = [...this.#running.values()].filter((job) => id === undefined || job.id === id);
    for (const { abort } of stopped) abort.abort(new DOMException('stopped', 'AbortError'));
    await Promise.all(stopped.map(({ ended }) => ended));
    return stopped.map((job) => ({ id: job.id, title: job.title }));
  }

  async #run(work: JobWork, output: Output, signal: AbortSignal, title: string): Promise<void> {
    try {
      await work(output, signal);
    } catch (error) {
      // An error caused by stopping the job is expected, so it is not shown.
      if (signal.aborted) return;
      const code = showError(output, error, { command: title, isWrite: false });
      this.#onFailure?.(code);
    }
  }
}
