/** A daily job that is due once in a trial, so that its name identifies the run in every system. */
export interface Job {
  readonly name: string;
  /** Its name in the store, which differs from trial to trial. */
  readonly id: string;
  readonly dueAtMs: number;
  /** `dueAtMs` as an expression with six fields, in UTC. */
  readonly cron: string;
  readonly steps: number;
}

/** The duration of one step of a job. */
export const STEP_MS = 200;

/** The argument of an instance process. */
export interface Settings {
  readonly library: 'zkl' | 'pg-boss' | 'bullmq';
  /** Of the store's servers, on 127.0.0.1. */
  readonly ports: readonly number[];
  readonly isTuned: boolean;
  /** The path from which the peers' packages are resolved. */
  readonly clientsBase: string;
}

/** One instance's use of a scheduling library. */
export interface Scheduler {
  start(jobs: readonly Job[], work: (job: Job, signal: AbortSignal) => Promise<void>): Promise<void>;
  /** Whether the store has a run that is active or waits for an attempt. */
  hasOpenRun(): Promise<boolean>;
  /** The library's graceful shutdown. */
  close(): Promise<void>;
}

/** From the benchmark to an instance. */
export type Request =
  | { readonly kind: 'start'; readonly jobs: readonly Job[] }
  | { readonly kind: 'inspect' | 'close' };

/** From an instance to the benchmark. An `id` identifies an attempt. */
export type Report =
  | { readonly kind: 'loaded' | 'ready' | 'closed' }
  | { readonly kind: 'inspected'; readonly hasOpenRun: boolean }
  | { readonly kind: 'began' | 'step' | 'ended'; readonly id: string; readonly job: string; readonly atMs: number };
