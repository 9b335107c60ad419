/** Checks the guarantee of `schedule`: compares a job's record with what its function did. */
import assert from 'node:assert/strict';
import type { Client, Watch } from '@zkl/client-sdk';

const RUNS_MAX = 20;
const HOUR_MS = 3_600_000;

interface Run {
  readonly scheduledAt: number;
  readonly attempts: number;
  readonly startedAt?: number;
  readonly token?: string;
  readonly isRetry?: boolean;
  readonly isManual?: boolean;
  readonly isCancelled?: boolean;
}

export interface Outcome extends Run {
  readonly until?: number;
  readonly outcome: string;
  readonly durationMs?: number;
  readonly reason?: string;
}

interface StoredRecord {
  readonly runs: Outcome[];
  readonly current?: Run;
  readonly dueAt?: number;
  readonly plannedAt?: number;
  readonly clockStep?: { readonly from: number; readonly to: number; readonly isAccepted?: boolean };
}

/**
 * The times after `startMs`. A job starts a new plan when a clock that was far ahead is corrected.
 */
interface Plan {
  startMs: number;
  readonly outcomes: Outcome[];
}

/** An attempt that the record has announced. */
export interface Start extends Run {
  readonly plan: Plan;
  /** The values of `lastSuccessAt` that its function may receive. */
  readonly lastSuccesses: readonly (number | undefined)[];
}

/** One call of the function. Times are on the true clock. */
export interface JobCall {
  readonly scheduledAt: number;
  readonly lastSuccessAt: number | undefined;
  readonly token: bigint;
  readonly startMs: number;
  /** The latest time that a server's clock had shown by then. Default: `startMs`. */
  readonly clockMs?: number;
  /** When it last saw that its signal was not aborted. */
  aliveMs: number;
  /** When it returned or threw. */
  endMs?: number;
  isComplete: boolean;
}

interface Conditions {
  /** The tokens of runners whose entry was deleted, which allows an overlap. */
  readonly evicted?: ReadonlySet<bigint>;
  /** The period of an expression that applied for a while. One period divides the other. */
  readonly otherPeriodMs?: number;
}

const isRequested = ({ isRetry, isManual }: Run): boolean => isRetry === true || isManual === true;

/** Collects all outcomes of a job, of which the record keeps only the latest. */
export class JobLedger {
  /** By fencing token. */
  readonly starts = new Map<bigint, Start>();
  /** The outcomes of `retry` and `runNow`. */
  readonly requested: Outcome[] = [];
  readonly #plans: Plan[] = [{ startMs: 0, outcomes: [] }];
  readonly #faults: string[] = [];
  readonly #successes: number[] = [];
  /** The times of cancelled runs that have started another attempt, or lost their mark. */
  readonly #revived: number[] = [];
  /** For each outcome, the token of the last attempt before it. */
  readonly #lastTokens = new Map<Outcome, bigint>();
  readonly #watch: Watch;
  #record: StoredRecord = { runs: [] };

  constructor(client: Client, name: string) {
    this.#watch = client.watch(`/schedules/${name}`, { snapshot: true, data: true, stat: true });
    void this.#watch.forEach((event) => {
      if (event.type === 'deleted') return;
      for (const { data, stat } of event.type === 'reset' ? event.nodes : [event]) {
        const record = JSON.parse(Buffer.from(data!).toString()) as StoredRecord;
        if (this.#record.plannedAt === undefined) this.#plans[0]!.startMs = stat!.ctime;
        this.#add(record);
      }
    });
  }

  /** The ledger would miss a run that ends before this resolves. */
  async ready(): Promise<void> {
    await this.#watch.ready();
  }

  get planCount(): number {
    return this.#plans.length;
  }

  /** Those of the latest plan, in the order of their times. */
  get outcomes(): Outcome[] {
    return this.#outcomesOf(this.#plans.at(-1)!);
  }

  /** All scheduled times up to this one have an outcome. */
  get lastMs(): number {
    const last = this.outcomes.at(-1);
    return last?.until ?? last?.scheduledAt ?? 0;
  }

  check(calls: readonly JobCall[], periodMs: number, { evicted, otherPeriodMs = periodMs }: Conditions = {}): void {
    assert.deepEqual(this.#faults, [], 'an outcome was taken back');
    assert.deepEqual(this.#revived, [], 'a cancellation was lost');
    for (const call of calls) {
      assert.ok((call.clockMs ?? call.startMs) >= call.scheduledAt, 'a run started early');
      const later = calls.filter(({ token }) => token > call.token);
      assert.ok(evicted?.has(call.token) || later.every(({ startMs }) => startMs >= call.aliveMs), 'two runs overlap');
    }
    for (const call of calls) {
      const start = this.starts.get(call.token);
      assert.equal(start?.scheduledAt, call.scheduledAt, 'a run is not on record');
      assert.ok(start.lastSuccesses.includes(call.lastSuccessAt), 'a run got a wrong lastSuccessAt');
    }
    const [shortMs, longMs] = [Math.min(periodMs, otherPeriodMs), Math.max(periodMs, otherPeriodMs)];
    for (const plan of this.#plans) {
      let lastMs = plan.startMs;
      const regular = calls.filter(({ token }) => this.starts.get(token)!.plan === plan);
      for (const run of this.#outcomesOf(plan)) {
        const { scheduledAt, until = scheduledAt } = run;
        assert.ok(scheduledAt > lastMs && scheduledAt % shortMs === 0, 'a time is on record twice, or is none');
        assert.ok(scheduledAt <= (Math.floor(lastMs / longMs) + 1) * longMs, 'the record has a gap');
        lastMs = until;
        const own = regular.filter(
          (call) =>
            call.scheduledAt >= scheduledAt && call.scheduledAt <= until && !isRequested(this.starts.get(call.token)!),
        );
        // A new plan ends the open run of a time that has not come yet.
        const isDropped = plan !== this.#plans.at(-1) && scheduledAt > this.#plans.at(-1)!.startMs + HOUR_MS;
        this.#checkOutcome(run, own, isDropped);
      }
    }
    for (const run of this.requested) {
      const own = calls.filter(
        (call) => call.scheduledAt === run.scheduledAt && call.token <= this.#lastTokens.get(run)!,
      );
      this.#checkOutcome(run, own, this.#plans.length > 1);
    }
  }

  #checkOutcome({ outcome, attempts, isCancelled }: Outcome, calls: readonly JobCall[], mayEndEarly: boolean): void {
    if (outcome === 'skipped') assert.equal(calls.length, 0, 'a skipped time has run');
    if (outcome === 'failed')
      assert.ok(mayEndEarly || isCancelled || attempts === 3, 'a run failed with attempts left');
    // A paused runner whose entry was deleted can start after its successor.
    const last = calls.find((call) => calls.every(({ token }) => token <= call.token));
    if (outcome === 'succeeded') assert.ok(last?.isComplete, 'an unfinished run is recorded as a success');
  }

  #outcomesOf(plan: Plan): Outcome[] {
    const { current, dueAt = Infinity } = this.#record;
    // The times of a pause can be on record before an earlier one that is still open.
    const openMs = current === undefined || isRequested(current) ? dueAt : current.scheduledAt;
    return plan.outcomes
      .filter((run) => run.scheduledAt < openMs || this.#planOf(openMs) !== plan)
      .sort((a, b) => a.scheduledAt - b.scheduledAt);
  }

  #planOf(scheduledAt: number): Plan {
    return this.#plans.findLast(({ startMs }) => startMs < scheduledAt) ?? this.#plans[0]!;
  }

  #add(record: StoredRecord): void {
    const { runs, current, plannedAt = 0, clockStep } = record;
    const before = this.#record.runs.map((run) => JSON.stringify(run));
    const now = runs.map((run) => JSON.stringify(run));
    const keptFrom = runs.length < RUNS_MAX ? 0 : before.findIndex((run) => now.includes(run));
    if (keptFrom >= 0) this.#faults.push(...before.slice(keptFrom).filter((run) => !now.includes(run)));
    const added = runs.filter((_, at) => !before.includes(now[at]!));
    const isNewPlan = plannedAt < (this.#record.plannedAt ?? 0) - HOUR_MS;
    // The write that starts a plan also records the times that passed while the job was on hold.
    const startMs = clockStep?.isAccepted && clockStep.from === this.#record.plannedAt ? clockStep.to : plannedAt;
    const held = added.filter(({ scheduledAt }) => isNewPlan && scheduledAt > startMs && scheduledAt <= plannedAt);
    for (const run of added) if (!held.includes(run)) this.#addOutcome(run);
    if (isNewPlan) this.#plans.push({ startMs, outcomes: [] });
    for (const run of held) this.#addOutcome(run);
    if (current?.token !== undefined && !this.starts.has(BigInt(current.token))) this.#addStart(current, runs);
    this.#trackMark(this.#record.current, record);
    this.#record = record;
  }

  /** A cancelled attempt keeps its mark until its run is on record as cancelled or succeeded. */
  #trackMark(before: Run | undefined, { current, runs }: StoredRecord): void {
    if (!before?.isCancelled || (current?.isCancelled && current.token === before.token)) return;
    const ended = runs.findLast((run) => run.scheduledAt === before.scheduledAt && run.startedAt === before.startedAt);
    if (!ended?.isCancelled && ended?.outcome !== 'succeeded') this.#revived.push(before.scheduledAt);
  }

  #addOutcome(run: Outcome): void {
    (isRequested(run) ? this.requested : this.#planOf(run.scheduledAt).outcomes).push(run);
    this.#lastTokens.set(run, [...this.starts.keys()].at(-1) ?? 0n);
    if (run.outcome === 'succeeded') this.#successes.push(run.scheduledAt);
  }

  #addStart(run: Run, runs: readonly Outcome[]): void {
    const earlier = this.#successes.filter((ms) => ms < run.scheduledAt);
    const lastMs = earlier.length === 0 ? undefined : Math.max(...earlier);
    // Behind the success of a later time, the record has an earlier one only among its last
    // outcomes.
    const isForgotten =
      earlier.length < this.#successes.length &&
      !runs.some(({ outcome, scheduledAt }) => outcome === 'succeeded' && scheduledAt === lastMs);
    const lastSuccesses = isForgotten ? [undefined, ...earlier] : [lastMs];
    // A new plan can repeat times that ran early, and then counts from its own successes.
    const ownMs = this.#plans.at(-1)!.outcomes.findLast(({ outcome }) => outcome === 'succeeded')?.scheduledAt;
    if (this.#plans.length > 1 && ownMs !== undefined && ownMs < run.scheduledAt) lastSuccesses.push(ownMs);
    this.starts.set(BigInt(run.token!), { ...run, plan: this.#planOf(run.scheduledAt), lastSuccesses });
  }
}
