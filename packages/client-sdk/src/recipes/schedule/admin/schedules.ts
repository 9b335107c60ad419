import type { CallOptions } from '../../../base/api/call-options.ts';
import type { Transaction, TransactionResult } from '../../../base/api/transaction.ts';
import { isZklError, makeError, type ZklError } from '../../../base/api/zkl-error.ts';
import { checkArguments, checkCallOptions, checkClient, copyOptions } from '../../../base/options/call-arguments.ts';
import { requirePath } from '../../../base/options/path.ts';
import { badArguments, describeValue } from '../../../base/options/validate.ts';
import { dispose } from '../../../base/signals/join-signals.ts';
import type { Calls } from '../../../client/api/calls.ts';
import { recipeWrite } from '../../internal/handover.ts';
import { cancelRun } from './cancel-run.ts';
import { findJobs } from './find-jobs.ts';
import { newRecord, parseRecord } from '../record/job-record.ts';
import {
  INSTANCES,
  jobPath,
  PAUSED,
  readJob,
  RESUMED,
  RUN_NOW,
  RUNNERS_ZNODE,
  SCHEDULES_PATH,
  startOfPause,
  type JobZnodes,
  type Pause,
} from '../record/job-znodes.ts';
import { reopen } from './retry-rules.ts';
import { jobStatusOf, toRun, type JobRun, type JobStatus } from './job-status.ts';
import { rewordError } from '../../internal/reword-error.ts';

/** How often `remove` searches again. Other clients' commands could otherwise delay it for ever. */
const RACES_MAX = 8;
/** Covers the session timeout of an instance that has died. */
const CANCEL_WAIT_MS = 30_000;

/** Options of {@link Schedules.retry}. */
export interface RetryOptions extends CallOptions {
  /**
   * A time among the job's `runs` that has failed. Default: the one of the problem `failed`, or
   * else the latest that was cancelled since the last success.
   */
  readonly scheduledAt?: Date | undefined;
}

/** Options of {@link Schedules.cancel}. */
export interface CancelOptions extends CallOptions {
  /** Cancel the open run only if it is for this time. Default: whatever its time. */
  readonly scheduledAt?: Date | undefined;
  /**
   * How long to wait for the run's end, in milliseconds. Default: 30,000. If it is given, it is
   * also the deadline of each request.
   */
  readonly timeoutMs?: number | undefined;
}

/**
 * Shows and controls the jobs of `schedule`, from any process. Reading needs the grant `read` on
 * their path, and the commands also need `write`. They throw `NO_NODE` if there is no such job.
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
    checkArguments('list(options)', options, arguments[1]);
    checkCallOptions('list', options, []);
    return await findJobs(this.#calls, this.path, options);
  }

  async get(name: string, options: CallOptions = {}): Promise<JobStatus> {
    checkArguments('get(name, options)', options, arguments[2]);
    checkCallOptions('get', options, []);
    return jobStatusOf(name, jobPath(this.path, name), await this.#read(name, options), Date.now());
  }

  /**
   * Makes a run start as soon as none is running, also during a pause, and resolves when that
   * request is stored. The run's `scheduledAt` is its start. If a run is due or waits for a retry,
   * that one starts instead. Requests do not add up.
   */
  async runNow(name: string, options: CallOptions = {}): Promise<void> {
    checkArguments('runNow(name, options)', options, arguments[2]);
    await this.#command(name, options, (steps, path) => steps.create(`${path}/${RUN_NOW}`, null, { ifAbsent: true }));
  }

  /**
   * Repeats a time that has failed or was too late, with its own `scheduledAt` and all attempts,
   * also during a pause. `catchUpMs` counts from the start of that run. Resolves with the time when
   * the request is stored. A second call does not run the time twice, unless it has failed again.
   *
   * @throws {@link BadArgumentsError} while another run is open or requested, and for a time that
   *   has not failed, has since succeeded, or is no longer among the last 20 outcomes.
   */
  async retry(name: string, options: RetryOptions = {}): Promise<Date> {
    checkArguments('retry(name, options)', options, arguments[2]);
    const { scheduledAt, call } = splitTime('retry', options);
    const request = { name, scheduledAt, nowMs: Date.now() };
    using _ = recipeWrite(this.#calls);
    for (;;) {
      const znodes = await this.#read(name, asStep(call));
      const { mzxid, cversion } = znodes.stat;
      const stored = parseRecord(znodes.text, jobPath(this.path, name)) ?? newRecord({ cron: '', timeZone: '' });
      const record = reopen(stored, znodes, request);
      // The open run is in the record, where the instances look for the next attempt.
      const { branch } = await this.#command(name, asStep(call), (steps, path) => {
        steps.when(path, { mzxid }).when(path, { cversion });
        return (record === stored ? steps : steps.set(path, JSON.stringify(record))).otherwise();
      });
      if (branch === 'then') return new Date(record.current!.scheduledAt);
    }
  }

  /**
   * Cancels the run that is running or waits for an attempt, and resolves with it at its end.
   * Its signal is aborted, and it gets no further attempt, also after a crash. Its outcome is
   * `failed` with `isCancelled`, so `retry` can repeat it, unless it has succeeded nevertheless or
   * has just failed by itself. The call never cancels a run that starts after its first read.
   *
   * @throws {@link BadArgumentsError} if there is no such run. Nothing is written then.
   * @throws {@link TimeoutError} if the run has not ended in time. It stays cancelled, and keeps
   *   the job's lock until its function ends.
   */
  async cancel(name: string, options: CancelOptions = {}): Promise<JobRun> {
    checkArguments('cancel(name, options)', options, arguments[2]);
    const { scheduledAt, call } = splitTime('cancel', options);
    const path = jobPath(this.path, name);
    // A handover must not wait for the run's end, which may need that handover.
    using writing = recipeWrite(this.#calls);
    const run = await cancelRun({
      ...{ name, path, scheduledAt, waitMs: call.timeoutMs ?? CANCEL_WAIT_MS, signal: call.signal },
      read: () => this.#read(name, asStep(call)),
      write: (build) => this.#command(name, asStep(call), build),
      onMarked: () => writing[dispose](),
    });
    return toRun(run, run.outcome);
  }

  /**
   * Lets no further attempt start, also of a run that `runNow` or `retry` has asked for, and
   * cancels a request of `runNow`. A running attempt continues.
   */
  async pause(name: string, options: CallOptions = {}): Promise<void> {
    checkArguments('pause(name, options)', options, arguments[2]);
    using _ = recipeWrite(this.#calls);
    const data = JSON.stringify({ from: (await this.#readPause(name, options)).from });
    await this.#command(name, asStep(options), (steps, path) => {
      const [paused, request] = [`${path}/${PAUSED}`, `${path}/${RUN_NOW}`];
      // The `set` gives an existing pause a new id, so that no run ignores it any longer.
      const store = (): Transaction => steps.create(paused, data, { ifAbsent: true }).set(paused, data);
      steps.when(request, { exists: false });
      store().otherwise();
      return store().delete(request);
    });
  }

  /**
   * Ends a pause, whose times are recorded as skipped. A retry, or a time that was due before the
   * pause, still runs.
   */
  async resume(name: string, options: CallOptions = {}): Promise<void> {
    checkArguments('resume(name, options)', options, arguments[2]);
    using _ = recipeWrite(this.#calls);
    const { czxid, ...pause } = await this.#readPause(name, options);
    if (czxid === undefined) return;
    await this.#command(name, asStep(options), (steps, path) =>
      steps
        .when(`${path}/${PAUSED}`, { czxid })
        .delete(`${path}/${PAUSED}`)
        .create(`${path}/${RESUMED}`, JSON.stringify(pause), { sequential: true })
        .otherwise(),
    );
  }

  /**
   * Deletes a job with its record.
   *
   * @throws {@link ZklError} `NOT_EMPTY` while it has an instance, which would create it again, or
   *   while other jobs are stored below it.
   */
  async remove(name: string, options: CallOptions = {}): Promise<void> {
    checkArguments('remove(name, options)', options, arguments[2]);
    checkCallOptions('remove', options, []);
    const path = jobPath(this.path, name);
    const refuse = (why: string, hint: string, cause?: unknown): ZklError => {
      const message = `The job ${describeValue(name)} was not removed, because ${why}`;
      return makeError({ code: 'NOT_EMPTY', message, outcome: 'rejected', path, hint, cause });
    };
    using _ = recipeWrite(this.#calls);
    for (let racesLost = 0; ; racesLost += 1) {
      const { inner, cversion } = await this.#findInner(path, asStep(options));
      if (inner !== undefined) {
        // The search can overtake a removal of that job which was called before this one.
        if (racesLost < RACES_MAX && !(await this.#calls.exists(`${path}/${inner}`, asStep(options)))) continue;
        throw refuse(`the job ${describeValue(`${name}/${inner}`)} is below it`, 'Remove that first');
      }
      try {
        const { branch } = await this.#command(name, asStep(options), (steps) => {
          // A child that was created since the search may be another job.
          if (cversion !== undefined && racesLost < RACES_MAX) steps.when(path, { cversion });
          return steps
            .delete(`${path}/${INSTANCES}`)
            .delete(`${path}/${RUNNERS_ZNODE}`)
            .deleteRecursive(path)
            .otherwise();
        });
        if (branch === 'then') return;
      } catch (cause) {
        if (!isZklError(cause, 'NOT_EMPTY')) throw cause;
        throw refuse('a process still schedules it', 'Stop its instances first, or pause it', cause);
      }
    }
  }

  /** The name of a job below `path`, and the `cversion` of `path` before that search. */
  async #findInner(
    path: string,
    options: CallOptions,
  ): Promise<{ readonly inner?: string | undefined; readonly cversion?: number | undefined }> {
    try {
      const [stat, [job]] = await Promise.all([
        this.#calls.exists(path, options),
        new Schedules(this.#calls, path).list(options),
      ]);
      return { inner: job?.name, cversion: stat?.cversion };
    } catch (error) {
      // The grant `write` alone permits a removal.
      if (isZklError(error, 'NO_AUTH')) return {};
      throw error;
    }
  }

  async #read(name: string, options: CallOptions): Promise<JobZnodes> {
    const znodes = await readJob(this.#calls, jobPath(this.path, name), options);
    if (znodes === undefined) throw this.#missing(name);
    return znodes;
  }

  /** The job's pause up to now. If it has none, that starts now, and has no `czxid`. */
  async #readPause(name: string, options: CallOptions): Promise<Pause & { readonly czxid: bigint | undefined }> {
    const { results } = await this.#command(name, options, (steps, path) => {
      const paused = `${path}/${PAUSED}`;
      // Only a write reveals the leader's clock, so this makes one that leaves nothing behind.
      const touch = (): Transaction => steps.create(`${path}/now`).delete(`${path}/now`);
      steps.when(paused, { exists: false });
      touch().otherwise();
      return touch().get(paused);
    });
    const until = results.find((step) => step.kind === 'created')!.stat.ctime;
    const paused = results.find((step) => step.kind === 'got');
    return { from: paused ? startOfPause(paused.data, paused.stat) : until, until, czxid: paused?.stat.czxid };
  }

  async #command(
    name: string,
    options: CallOptions,
    build: (steps: Transaction, path: string) => Transaction,
  ): Promise<TransactionResult> {
    const path = jobPath(this.path, name);
    try {
      // The check keeps a wrong `path` from changing znodes that are no job.
      return await build(this.#calls.transaction().check(`${path}/${RUNNERS_ZNODE}`), path).commit(options);
    } catch (error) {
      throw isZklError(error, 'NO_NODE')
        ? this.#missing(name)
        : rewordError(`The change of the job ${describeValue(name)}`, error);
    }
  }

  #missing(name: string): ZklError {
    const message = `There is no job ${describeValue(name)} under ${this.path}`;
    const path = jobPath(this.path, name);
    const hint = 'Check its path and its name, which includes any subfolder, as in billing/invoices';
    return makeError({ code: 'NO_NODE', message, outcome: 'rejected', path, hint });
  }
}

function splitTime(
  method: string,
  options: RetryOptions | CancelOptions,
): { readonly scheduledAt: number | undefined; readonly call: CallOptions } {
  checkCallOptions(method, options, ['scheduledAt']);
  const { scheduledAt, ...call } = copyOptions(options);
  if (scheduledAt !== undefined && !Number.isFinite(scheduledAt?.getTime?.()))
    throw badArguments(`Invalid scheduledAt for ${method}: ${describeValue(scheduledAt)}`, 'Pass a Date');
  return { scheduledAt: scheduledAt?.getTime(), call };
}

function asStep(options: CallOptions): CallOptions {
  return { ...copyOptions(options), timeoutMs: options.timeoutMs };
}
