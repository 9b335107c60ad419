/** Cancels runs at moments that are drawn by seed, and checks what each call has promised. */
import assert from 'node:assert/strict';
import { isZklError, Schedules, TimeoutError, type JobRun } from '@zkl/client-sdk';
import type { Simulation } from '@zkl/testing/simulation';
import type { Random } from '@zkl/testing/virtual-time';
import type { JobCall, JobLedger } from '../../support/job-ledger.ts';
import { expectFault } from '../support.ts';

export class Canceller {
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #trueMs: () => number;
  /** What the calls have resolved with, and when. */
  readonly #ended: { readonly run: JobRun; readonly atMs: number }[] = [];
  /** The times that it has asked to cancel. */
  readonly #asked = new Set<number>();

  constructor(sim: Simulation, random: Random, trueMs: () => number) {
    [this.#sim, this.#random, this.#trueMs] = [sim, random, trueMs];
  }

  /** A third of the seeds have no cancellation, so that runs also use up their attempts. */
  async work(forMs: number): Promise<void> {
    const gapMsMax = this.#random.pick([0, 3_000, 15_000]);
    if (gapMsMax === 0) return;
    const jobs = new Schedules(this.#sim.cluster.client({ logger: false }));
    const calls: Promise<unknown>[] = [];
    for (const endMs = this.#trueMs() + forMs; this.#trueMs() < endMs;) {
      await this.#sim.sleep(this.#random.between(0, gapMsMax));
      calls.push(this.#cancel(jobs).catch(expectFault));
    }
    await Promise.all(calls);
  }

  /** @param evicted - The tokens of runners whose entry was deleted, which learn of that late. */
  check(ledger: JobLedger, calls: readonly JobCall[], evicted: ReadonlySet<bigint>): void {
    const outcomes = [...ledger.outcomes, ...ledger.requested];
    for (const { scheduledAt, isCancelled } of outcomes)
      assert.ok(!isCancelled || this.#asked.has(scheduledAt), 'another run was cancelled');
    for (const { run, atMs } of this.#ended) {
      const [timeMs, startedMs] = [run.scheduledAt.getTime(), run.startedAt?.getTime()];
      const recorded = outcomes.find(
        ({ scheduledAt, startedAt, outcome, isCancelled = false }) =>
          scheduledAt === timeMs &&
          startedAt === startedMs &&
          outcome === run.outcome &&
          isCancelled === run.isCancelled,
      );
      assert.ok(recorded || ledger.planCount > 1, 'cancel has reported an outcome that is not on record');
      const last = calls.find(({ token }) => ledger.starts.get(token)!.startedAt === startedMs && !evicted.has(token));
      // A function whose instance has lost the lock can still be stopping, and has no duration.
      const endMs = recorded?.durationMs === undefined ? last?.aliveMs : last?.endMs;
      assert.ok((endMs ?? 0) <= atMs, 'cancel has resolved before the end of the run');
    }
  }

  async #cancel(jobs: Schedules): Promise<void> {
    try {
      const [open] = (await jobs.get('job')).runs;
      if (open?.outcome !== 'running' && open?.outcome !== 'waiting') return;
      // The run may end meanwhile, and the next one start.
      await this.#sim.sleep(this.#random.pick([0, this.#random.between(0, 3_000)]));
      const { scheduledAt } = open;
      this.#asked.add(scheduledAt.getTime());
      const run = await jobs.cancel('job', { scheduledAt, timeoutMs: this.#random.between(500, 20_000) });
      this.#sim.log(`the operator has cancelled a run, which has ${run.outcome}`);
      assert.deepEqual(run.scheduledAt, scheduledAt, 'another run was cancelled');
      this.#ended.push({ run, atMs: this.#trueMs() });
    } catch (error) {
      const isRefused = isZklError(error) && ['NO_NODE', 'BAD_ARGUMENTS'].includes(error.code);
      if (!isRefused && !(error instanceof TimeoutError)) throw error;
    }
  }
}
