import type { Job } from './instance/protocol.ts';

/** One call of a job's function. */
export interface Attempt {
  readonly job: string;
  readonly beganAtMs: number;
  /** When each step took effect. */
  readonly stepsAtMs: number[];
}

export interface Fault {
  readonly atMs: number;
  /** If all instances were down: when their processes were started again. */
  readonly instancesBackAtMs?: number;
  /** If a server was killed: when it served again. In the saved file, this shows a slow start. */
  readonly serverBackAtMs?: number;
}

/** What happened in a trial, by the reports of the job functions. */
export interface Observation {
  readonly jobs: readonly Job[];
  readonly fault: Fault;
  /** In the order of their starts. */
  readonly attempts: readonly Attempt[];
}

/** What became of one due run. */
export interface Outcome {
  readonly job: string;
  /** No attempt did all steps. */
  readonly isMissed: boolean;
  /** Attempts after the first. */
  readonly repeats: number;
  /** Steps that took effect after a later attempt had begun. */
  readonly staleSteps: number;
  readonly beganBeforeFault: boolean;
  /** To the first attempt, from the due time or the return of the instances. */
  readonly startDelayMs: number | undefined;
  /** From the fault to the second attempt, if the first began before the fault. */
  readonly takeoverMs: number | undefined;
}

export function hasFinished({ name, steps }: Job, attempts: readonly Attempt[]): boolean {
  return attempts.some(({ job, stepsAtMs }) => job === name && stepsAtMs.length === steps);
}

export function outcomesOf({ jobs, fault, attempts }: Observation): Outcome[] {
  return jobs.map((job) => {
    const own = attempts.filter((attempt) => attempt.job === job.name);
    const [first, second] = own;
    const beganBeforeFault = first !== undefined && first.beganAtMs < fault.atMs;
    const stale = own.slice(1).flatMap((next, n) => own[n]!.stepsAtMs.filter((atMs) => atMs > next.beganAtMs));
    return {
      job: job.name,
      isMissed: !hasFinished(job, own),
      repeats: Math.max(0, own.length - 1),
      staleSteps: stale.length,
      beganBeforeFault,
      startDelayMs: first && first.beganAtMs - (fault.instancesBackAtMs ?? job.dueAtMs),
      takeoverMs: beganBeforeFault && second ? second.beganAtMs - fault.atMs : undefined,
    };
  });
}
