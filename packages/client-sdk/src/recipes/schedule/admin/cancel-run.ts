import { isZklError, makeError, waitTimeout, type ZklError } from '../../../base/api/zkl-error.ts';
import { describeValue } from '../../../base/options/validate.ts';
import type { Transaction, TransactionResult } from '../../../base/api/transaction.ts';
import { pause } from '../../internal/retry.ts';
import { findTarget, planCancel, type Target } from './cancel-rules.ts';
import { newRecord, parseRecord, timeText, type EndedRun, type JobRecord } from '../record/job-record.ts';
import { RUNNERS_ZNODE, type JobZnodes } from '../record/job-znodes.ts';

/** The delay between the reads that wait for the run's end doubles within these limits. */
const POLL_MS_MIN = 10;
const POLL_MS_MAX = 500;

/** One call of `Schedules.cancel`. */
export interface CancelRequest {
  readonly name: string;
  /** The job's znode. */
  readonly path: string;
  readonly scheduledAt: number | undefined;
  readonly waitMs: number;
  readonly signal: AbortSignal | undefined;
  read(): Promise<JobZnodes>;
  write(build: (steps: Transaction) => Transaction): Promise<TransactionResult>;
  /** Called when the mark is stored, and the wait for the function begins. */
  onMarked(): void;
}

/** Cancels the job's open run, and resolves with its outcome. */
export async function cancelRun(request: CancelRequest): Promise<EndedRun> {
  const { name, path, waitMs, signal } = request;
  const endMs = performance.now() + waitMs;
  let target: Target | undefined;
  let isMarked = false;
  try {
    for (let delayMs = POLL_MS_MIN; ;) {
      const znodes = await request.read();
      const stored = parseRecord(znodes.text, path) ?? newRecord({ cron: '', timeZone: '' });
      target ??= findTarget(stored, name, request.scheduledAt);
      const step = planCancel(stored, znodes, target);
      if (step.kind === 'ended') return step.run;
      if (step.kind === 'forgotten') throw forgottenError(path, target);
      if (step.kind === 'mark' && isMarked) {
        const leftMs = endMs - performance.now();
        if (leftMs <= 0) throw stillRunningError(request, stored);
        await pause(signal, Math.min(delayMs, leftMs));
        delayMs = Math.min(POLL_MS_MAX, 2 * delayMs);
      } else if (await store(request, znodes, step.record)) {
        if (step.kind === 'end') return step.record.runs.findLast((run) => run.scheduledAt === target!.scheduledAt)!;
        isMarked = true;
        request.onMarked();
      }
    }
  } catch (error) {
    throw isMarked && isZklError(error) ? unconfirmedError(error, target!) : error;
  }
}

/** False if the record has changed since the reading, or the marked attempt's runner is gone. */
async function store(request: CancelRequest, znodes: JobZnodes, record: JobRecord): Promise<boolean> {
  const { path } = request;
  const { branch } = await request.write((steps) => {
    steps.when(path, { mzxid: znodes.stat.mzxid });
    if (record.current !== undefined) {
      // During an attempt, a runner watches only its queue entry, whose data are its name.
      const entry = `${path}/${RUNNERS_ZNODE}/${znodes.firstRunner}`;
      steps.when(entry, { czxid: znodes.token! }).set(entry, record.current.instance ?? null);
    }
    return steps.set(path, JSON.stringify(record)).otherwise();
  });
  return branch === 'then';
}

function stillRunningError({ name, path, waitMs }: CancelRequest, { current }: JobRecord): DOMException {
  const { scheduledAt, instance } = current!;
  const message =
    `The run of ${describeValue(name)} for ${timeText(scheduledAt)} is cancelled and gets no further attempt, but it has not ended after ${waitMs} ms. ` +
    `Its function ignores its signal or is slow to stop, or its instance ${describeValue(instance)} does not respond`;
  return Object.assign(waitTimeout(message, path), { outcome: 'unknown' });
}

function forgottenError(path: string, { name, scheduledAt }: Target): ZklError {
  const message = `The run of ${describeValue(name)} for ${timeText(scheduledAt)} is no longer on record`;
  return makeError({ code: 'NO_NODE', message, outcome: 'rejected', path });
}

/** The outcome `rejected` of a read would say that the call has had no effect. */
function unconfirmedError(cause: ZklError, { name, scheduledAt }: Target): ZklError {
  const { code, retryable, path } = cause;
  const message = `The cancellation of ${describeValue(name)} for ${timeText(scheduledAt)} is stored, but the run's outcome could not be read`;
  return makeError({ code, message, outcome: 'unknown', retryable, path, cause });
}
