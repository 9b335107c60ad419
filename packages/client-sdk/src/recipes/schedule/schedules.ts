import type { CallOptions } from '../../base/api/call-options.js';
import type { Transaction, TransactionResult } from '../../base/api/transaction.js';
import { isZklError, makeError, type ZklError } from '../../base/api/zkl-error.js';
import { checkCallOptions, checkClient } from '../../base/options/call-arguments.js';
import { requirePath } from '../../base/options/path.js';
import { show } from '../../base/options/validate.js';
import type { Calls } from '../../client/api/calls.js';
import { findJobs } from './find-jobs.js';
import {
  INSTANCES,
  jobPath,
  PAUSED,
  readJob,
  RESUMED,
  RUN_NOW,
  RUNNERS,
  SCHEDULES_PATH,
  type Pause,
} from './job-znodes.js';
import { statusOf, type JobStatus } from './status.js';

/**
 * Shows and controls the jobs of `schedule`, from any process. Reading needs the grant `read` on
 * their path, and the commands need `write`. For a job that does not exist, they throw `NO_NODE`.
 *
 * @example
 * ```ts
 * import { createClient, Schedules } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * for (const { name, problems } of await new Schedules(client).list()) console.log(name, problems);
 * ```
 */
export class Schedules {
  readonly path: string;
  readonly #calls: Calls;

  /** @param path - The option `path` of `schedule`. Default: `/schedules`. */
  constructor(calls: Calls, path: string = SCHEDULES_PATH) {
    checkClient('Schedules', calls, 'multiRead');
    this.#calls = calls;
    this.path = requirePath(path);
  }

  /** Resolves with all jobs, sorted by name. One in a subfolder is named like `billing/mail`. */
  async list(options: CallOptions = {}): Promise<JobStatus[]> {
    checkCallOptions('list', options, []);
    return await findJobs(this.#calls, this.path, { options, now: Date.now });
  }

  async get(name: string, options: CallOptions = {}): Promise<JobStatus> {
    checkCallOptions('get', options, []);
    const path = jobPath(this.path, name);
    const znodes = await readJob(this.#calls, path, options);
    if (znodes === undefined) throw this.#missing(name);
    return statusOf(name, path, znodes, Date.now());
  }

  /**
   * Makes a run start as soon as possible, also during a pause, and resolves when that request is
   * stored. If a run is due or waits for a retry, that one starts. Requests do not add up.
   */
  async runNow(name: string, options: CallOptions = {}): Promise<void> {
    await this.#command(name, options, (steps, path) => steps.create(`${path}/${RUN_NOW}`, null, { ifAbsent: true }));
  }

  /** Lets no further attempt start, and cancels a request of `runNow`. A running one continues. */
  async pause(name: string, options: CallOptions = {}): Promise<void> {
    await this.#command(name, options, (steps, path) =>
      steps
        .when(`${path}/${RUN_NOW}`, { exists: false })
        .create(`${path}/${PAUSED}`, null, { ifAbsent: true })
        .otherwise()
        .create(`${path}/${PAUSED}`, null, { ifAbsent: true })
        .delete(`${path}/${RUN_NOW}`),
    );
  }

  /** Ends a pause, whose times are recorded as skipped. One that was due before it stays due. */
  async resume(name: string, options: CallOptions = {}): Promise<void> {
    const paused = `${jobPath(this.path, name)}/${PAUSED}`;
    // Only a write reveals the leader's clock.
    const { results } = await this.#command(name, options, (steps, path) =>
      steps.when(paused, { exists: true }).set(paused, null).otherwise().check(`${path}/${RUNNERS}`),
    );
    const touched = results.at(-1);
    if (touched?.kind !== 'set') return;
    const { czxid, ctime, mtime } = touched.stat;
    const pause: Pause = { from: ctime, until: mtime };
    await this.#command(name, options, (steps, path) =>
      steps
        .when(paused, { czxid })
        .delete(paused)
        .create(`${path}/${RESUMED}`, JSON.stringify(pause), { sequential: true }),
    );
  }

  /**
   * Deletes a job with its record.
   *
   * @throws {@link ZklError} `NOT_EMPTY` while it has an instance, which would create it again.
   */
  async remove(name: string, options: CallOptions = {}): Promise<void> {
    try {
      await this.#command(name, options, (steps, path) =>
        steps.delete(`${path}/${INSTANCES}`).delete(`${path}/${RUNNERS}`).deleteRecursive(path),
      );
    } catch (cause) {
      if (!isZklError(cause, 'NOT_EMPTY')) throw cause;
      const message = `The job ${show(name)} was not removed, because a process still schedules it`;
      const hint = 'Stop its instances first, or pause it';
      throw makeError({ code: 'NOT_EMPTY', message, outcome: 'rejected', path: cause.path, hint, cause });
    }
  }

  async #command(
    name: string,
    options: CallOptions,
    build: (steps: Transaction, path: string) => Transaction,
  ): Promise<TransactionResult> {
    const path = jobPath(this.path, name);
    try {
      // The check keeps a wrong `path` from changing znodes that are no job.
      return await build(this.#calls.transaction().check(`${path}/${RUNNERS}`), path).commit(options);
    } catch (error) {
      throw isZklError(error, 'NO_NODE') ? this.#missing(name) : error;
    }
  }

  #missing(name: string): ZklError {
    const message = `There is no job ${show(name)} under ${this.path}`;
    const path = jobPath(this.path, name);
    return makeError({ code: 'NO_NODE', message, outcome: 'rejected', path, hint: 'Check its name and its path' });
  }
}
