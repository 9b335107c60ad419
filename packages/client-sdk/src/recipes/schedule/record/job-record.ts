/**
 * The JSON in a job's znode, which is a stored format: see docs/internals/data-format.md. Times are
 * milliseconds since 1970 on the leader's clock. Writers keep fields that they do not know.
 */
import { makeError } from '../../../base/api/zkl-error.ts';
import { parseObject } from '../../internal/parse-object.ts';

const FORMAT = 1;
/** The range of `Date`. */
const DATE_MS_MAX = 8.64e15;

/** How many outcomes a record keeps. */
export const RUNS_MAX = 20;

/** A smaller step back of the leader's clock is waited out, so that no time runs twice. */
export const CLOCK_STEP_MS_MAX = 3_600_000;

/** When a job runs. */
export interface Expression {
  readonly cron: string;
  readonly timeZone: string;
}

/** What is known about the work for one scheduled time. */
export interface RunRecord {
  readonly scheduledAt: number;
  /** The attempts that have started, except for those that a shutdown interrupted. */
  readonly attempts: number;
  /** The attempts that a shutdown interrupted. */
  readonly interruptions?: number | undefined;
  /** An operator asked for it, outside the schedule. */
  readonly isManual?: boolean | undefined;
  /** An operator asked to repeat this time, after it had failed. */
  readonly isRetry?: boolean | undefined;
  /** An operator has cancelled it. Its outcome is `failed`, which all releases can repeat. */
  readonly isCancelled?: boolean | undefined;
  /** The true number of attempts, where a cancellation of 0.13 has raised `attempts`. */
  readonly attemptsMade?: number | undefined;
  // These describe the latest attempt.
  readonly instance?: string | undefined;
  readonly startedAt?: number | undefined;
  readonly durationMs?: number | undefined;
  readonly error?: string | undefined;
}

/** A run that has started, and has no outcome yet. */
export interface OpenRun extends RunRecord {
  /** The fencing token of the attempt, until its end is recorded. */
  readonly token?: string | undefined;
  /**
   * Equals `token` if the attempt's instance supports cancellation. A flag would not do, because
   * an instance without that support keeps the field when it starts the next attempt.
   */
  readonly cancellableToken?: string | undefined;
  readonly timeoutAt?: number | undefined;
  /** The instance began to shut down during the attempt, which is therefore not counted. */
  readonly isStopping?: boolean | undefined;
  readonly retryAt?: number | undefined;
  /** The `pauseId` of the pause in which an operator asked for this run, and which it ignores. */
  readonly ignoredPause?: string | undefined;
  /** When the first attempt of a retry started. `catchUpMs` counts from then. */
  readonly reopenedAt?: number | undefined;
}

/**
 * Why times were skipped: a later one was due or another expression applied, `catchUpMs` had
 * passed, or the job was paused.
 */
export type SkipReason = 'missed' | 'late' | 'paused';

/** The outcome of one scheduled time, or of all skipped ones from `scheduledAt` to `until`. */
export interface EndedRun extends RunRecord {
  readonly outcome: 'succeeded' | 'failed' | 'skipped';
  readonly reason?: SkipReason | undefined;
  readonly until?: number | undefined;
}

/** The period in which instances have had different expressions. */
export interface Disagreement {
  readonly since: number;
  /** Missing while it lasts. */
  readonly until?: number | undefined;
}

/** A step of the clock to before the plan: see `clock-step.ts`. */
interface ClockStep {
  /** The `plannedAt` before the step. */
  readonly from: number;
  /** What the clock showed when the step was noticed. */
  readonly to: number;
  /** The step has lasted, and the job has continued from `to`. */
  readonly isAccepted?: boolean | undefined;
  /** That of the record before the step. */
  readonly lastSuccessAt?: number | undefined;
}

/** Each scheduled time moves from `nextAt` through `dueAt` and `current` to `runs`. */
export interface JobRecord extends Expression {
  readonly format: typeof FORMAT;
  /** The first time after `plannedAt`, or null if there is none. Missing in a new job. */
  readonly nextAt?: number | null | undefined;
  readonly plannedAt?: number | undefined;
  readonly dueAt?: number | undefined;
  readonly current?: OpenRun | undefined;
  /** The `scheduledAt` of the last run that succeeded. */
  readonly lastSuccessAt?: number | undefined;
  readonly disagreement?: Disagreement | undefined;
  readonly clockStep?: ClockStep | undefined;
  /** The instances among which the last attempt was assigned: see `rebalance.ts`. */
  readonly instanceSet?: string | undefined;
  /** The latest outcomes, oldest first. */
  readonly runs: readonly EndedRun[];
}

/** A time for messages, in UTC. */
export function timeText(ms: number): string {
  return new Date(ms).toISOString().replace('.000', '');
}

/** Times are shown without their milliseconds, so an operator cannot name those. */
export function isSameSecond(aMs: number, bMs: number): boolean {
  return Math.floor(aMs / 1_000) === Math.floor(bMs / 1_000);
}

export function isSameExpression(a: Expression, b: Expression): boolean {
  return a.cron === b.cron && a.timeZone === b.timeZone;
}

export function newRecord({ cron, timeZone }: Expression): JobRecord {
  return { format: FORMAT, cron, timeZone, runs: [] };
}

/**
 * @returns Undefined for empty data, with which an operator resets a job.
 * @throws {@link ZklError} `INVALID_VALUE`
 */
export function parseRecord(text: string, path: string): JobRecord | undefined {
  if (text.trim() === '') return undefined;
  const fields = parseObject(text);
  if (isRecord(fields)) return fields as unknown as JobRecord;
  const { format } = fields;
  const isNewer = typeof format === 'number' && format > FORMAT;
  throw makeError({
    code: 'INVALID_VALUE',
    message: `The record of the job at ${path} ${isNewer ? `has the newer format ${format}` : 'is damaged'}`,
    outcome: 'rejected',
    path,
    hint: isNewer ? 'Upgrade this client' : 'Restore its data, or set them to an empty value to start a new record',
  });
}

type Fields = Readonly<Record<string, unknown>>;

const isText = (value: unknown): boolean => typeof value === 'string';
const isTime = (value: unknown): boolean => typeof value === 'number' && Math.abs(value) <= DATE_MS_MAX;

function mayHave(fields: Fields, names: readonly string[], isValid: (value: unknown) => boolean): boolean {
  return names.every((name) => fields[name] === undefined || isValid(fields[name]));
}

function isRun(value: unknown): boolean {
  const run = Object(value) as Fields;
  return (
    isTime(run['scheduledAt']) &&
    Number.isInteger(run['attempts']) &&
    mayHave(run, ['startedAt', 'durationMs', 'timeoutAt', 'retryAt', 'reopenedAt', 'until', 'interruptions'], isTime) &&
    mayHave(run, ['attemptsMade'], Number.isInteger) &&
    mayHave(run, ['instance', 'error', 'token', 'reason'], isText)
  );
}

function isDisagreement(value: unknown): boolean {
  const period = Object(value) as Fields;
  return isTime(period['since']) && mayHave(period, ['until'], isTime);
}

function isClockStep(value: unknown): boolean {
  const step = Object(value) as Fields;
  return isTime(step['from']) && isTime(step['to']) && mayHave(step, ['lastSuccessAt'], isTime);
}

function isRecord(fields: Fields): boolean {
  const { format, cron, timeZone, nextAt, plannedAt, runs } = fields;
  return (
    format === FORMAT &&
    [cron, timeZone].every(isText) &&
    (nextAt === undefined || ((nextAt === null || isTime(nextAt)) && isTime(plannedAt))) &&
    mayHave(fields, ['plannedAt', 'dueAt', 'lastSuccessAt'], isTime) &&
    mayHave(fields, ['current'], isRun) &&
    mayHave(fields, ['disagreement'], isDisagreement) &&
    mayHave(fields, ['clockStep'], isClockStep) &&
    Array.isArray(runs) &&
    runs.every((run: Fields) => isRun(run) && isText(run['outcome']))
  );
}
