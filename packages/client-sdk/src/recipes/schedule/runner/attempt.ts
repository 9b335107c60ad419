import { makeError, waitTimeout } from '../../../base/api/zkl-error.ts';
import { errorText } from '../../../base/redaction/error-text.ts';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import { joinSignals } from '../../../base/signals/join-signals.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import { closedError } from '../../../engine/work/shutdown-drain.ts';
import type { Task } from '../../../engine/work/async-task-context.ts';
import { Work } from '../../../engine/work/run-user-function.ts';
import type { SessionHolding } from '../../internal/ownership/holding.ts';
import { diagnosticsOf, drainOf, internalsOf } from '../../internal/internals-of.ts';
import type { SessionUse } from '../../internal/sessions/shared-session.ts';
import { JobStop } from './job-stop.ts';
import { CancelWatch } from '../../internal/ownership/cancel-watch.ts';
import type { JobRecord } from '../record/job-record.ts';
import { CANCELLED, endAttempt, lastSuccessBefore, startAttempt, type Result } from '../planning/plan.ts';
import type { JobSettings } from '../job-settings.ts';
import type { Reading, FencedJob } from './fenced-job-store.ts';
import { handOver } from '../../internal/handover.ts';

/** One call of a job's function, from the write that announces it to the write of its result. */
export class Attempt {
  readonly task: Task;
  readonly #turn: FencedJob;
  readonly #settings: JobSettings;
  readonly #stopping: AbortSignal;
  readonly #sessions: Pick<SessionUse, 'retry'>;
  readonly #abort = new AbortController();
  readonly #held: SessionHolding;
  readonly #work: Work;
  readonly #cancelWatch: CancelWatch;
  /** The reason for the signal, once an operator has cancelled the run. */
  #cancellation: Error | undefined;

  /** @param stopping - Aborted when the application closes the job or its client. */
  constructor(turn: FencedJob, settings: JobSettings, stopping: AbortSignal, sessions: Pick<SessionUse, 'retry'>) {
    this.#sessions = sessions;
    this.#turn = turn;
    this.#settings = settings;
    this.#stopping = stopping;
    this.#cancelWatch = new CancelWatch(turn, () => this.#onCancel());
    this.#held = turn.entry.hold(this.#abort.signal, this.#cancelWatch);
    const job = { name: `The job ${settings.name}`, path: settings.path, isJob: true };
    this.#work = new Work(drainOf(turn.session), job, this.#held);
    this.task = this.#work.task;
  }

  /** Runs `planned.current` unless the job has changed since the reading, and ends the turn. */
  async run(reading: Reading, planned: JobRecord, beforeRelease?: () => void): Promise<void> {
    try {
      await this.#work.run(() => this.#run(reading, planned));
    } finally {
      this.#cancelWatch.close();
      beforeRelease?.();
      this.#held.releaseAtOnce().catch(() => undefined);
    }
  }

  async #run(reading: Reading, planned: JobRecord): Promise<void> {
    const { instance, timeoutMs } = this.#settings;
    const { nowMs } = reading;
    const timeoutAt = timeoutMs === Infinity ? undefined : nowMs + timeoutMs;
    const token = String(this.#held.token);
    const record = startAttempt(planned, { instance, token, cancellableToken: token, startedAt: nowMs, timeoutAt });
    const refreshing = internalsOf(this.#turn.session).session?.refresh();
    if (!(await this.#turn.commit(reading, record))) return;
    await refreshing;
    const startMs = performance.now();
    const result = await this.#resultOf(record);
    const durationMs = Math.round(performance.now() - startMs);
    this.#work.awaitRecord('result');
    try {
      const end = (open: JobRecord): JobRecord =>
        endAttempt(open, result, nowMs + durationMs, this.#settings, durationMs);
      await this.#save(record, end, result);
    } catch (err) {
      if (result.kind === 'succeeded')
        diagnosticsOf(this.#turn.session).report(
          { event: 'job_failed', path: this.#settings.path, err },
          `${this.task.name} has finished, but zkl has not confirmed its record, so it may run again`,
        );
      throw err;
    }
  }

  /** A session that was given up stays open until the release, so other instances wait for this. */
  async #save(started: JobRecord, end: (open: JobRecord) => JobRecord, result: Result): Promise<void> {
    const turn = this.#turn;
    const { path } = this.#settings;
    const { origin } = this.#work;
    if (result.kind !== 'succeeded')
      return handOver(turn.session, path, () => turn.saveFailure(started, end), { origin });
    const ended = end(started);
    try {
      await handOver(turn.session, path, () => turn.saveSuccess(ended), { origin });
    } catch (error) {
      if (!turn.session.signal.aborted || this.#stopping.aborted) throw error;
      await this.#sessions.retry(this.#stopping, (session) =>
        handOver(session, path, () => turn.saveThrough(session, started.current!, ended, this.#stopping), { origin }),
      );
    }
  }

  async #resultOf(record: JobRecord): Promise<Result> {
    const { name, path, attempts } = this.#settings;
    const { session } = this.#turn;
    const run = record.current!;
    if (this.#stopping.aborted || this.#held.untrackedSignal.aborted) return { kind: 'stopped' };
    const disarm = this.#arm(record);
    try {
      const call = (): Promise<void> => this.#call(record);
      await (internalsOf(session).observer?.onJobRun?.({ ...run, name }, call) ?? call());
      return { kind: 'succeeded' };
    } catch (err) {
      const subject = `The job ${name} for ${new Date(run.scheduledAt).toISOString()}`;
      if (this.#cancellation !== undefined) {
        diagnosticsOf(session).report({ event: 'job_failed', path, err }, `${subject} was cancelled`);
        return err === this.#cancellation ? { kind: 'stopped' } : { kind: 'failed', error: errorText(err) };
      }
      // An error during a shutdown is often caused by it, as when a database pool is closed.
      const isStopped: boolean = this.#stopping.aborted;
      const when = isStopped ? 'during a shutdown, and will run again' : `in attempt ${run.attempts} of ${attempts}`;
      if (!isStopped || err !== this.task.interruption?.reason)
        diagnosticsOf(session).report({ event: 'job_failed', path, err }, `${subject} failed ${when}`);
      return isStopped ? { kind: 'stopped' } : { kind: 'failed', error: errorText(err) };
    } finally {
      disarm();
    }
  }

  #onCancel(): void {
    const { path } = this.#settings;
    this.#cancellation ??= makeError({ code: 'CANCELLED', message: CANCELLED, outcome: 'rejected', path });
    this.#abort.abort(this.#cancellation);
  }

  /** Aborts the signal at the timeout or during a shutdown, until the result is called. */
  #arm(record: JobRecord): () => void {
    const { timeoutMs, path } = this.#settings;
    const drain = drainOf(this.#turn.session);
    const shutdown = joinSignals([drain.workSignal('job')]);
    const timers: ReturnType<typeof setTimeout>[] = [];
    const abortAfter = (ms: number, reason: () => unknown): unknown =>
      timers.push(backgroundTimeout(() => this.#abort.abort(reason()), ms));
    onAbort(shutdown.signal, () => this.#abort.abort(shutdown.signal.reason));
    if (timeoutMs < Infinity) abortAfter(timeoutMs, () => waitTimeout(`The run took over ${timeoutMs} ms`, path));
    const leave = onAbort(this.#stopping, () => {
      // The process may be killed before the function returns, and that must use up no attempt.
      this.#turn.note({ ...record, current: { ...record.current!, isStopping: true } });
      const reason: unknown = this.#stopping.reason;
      if (reason instanceof JobStop) abortAfter(reason.graceMs, closedError);
      // The client's grace period replaces the default, even if the job was closed first.
      else
        timers.push(backgroundTimeout(() => drain.isInGrace || this.#abort.abort(closedError()), drain.timeoutMs / 2));
    });
    return () => {
      leave();
      shutdown.release();
      for (const timer of timers) clearTimeout(timer);
    };
  }

  /** Rejects unless the function has succeeded. */
  async #call(record: JobRecord): Promise<void> {
    const { fn } = this.#settings;
    const { scheduledAt, attempts } = record.current!;
    const lastSuccessAt = lastSuccessBefore(record, scheduledAt);
    const run = this.#work.argument({
      scheduledAt: new Date(scheduledAt),
      lastSuccessAt: lastSuccessAt === undefined ? undefined : new Date(lastSuccessAt),
      attempt: attempts,
      token: this.#held.token,
    });
    const outcome = await this.#work.call(() => fn(run));
    // "The operation was aborted" would hide the reason from the record.
    if (outcome.kind !== 'succeeded') throw outcome.kind === 'failed' ? outcome.error : outcome.reason;
  }
}
