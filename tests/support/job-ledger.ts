/** Checks the guarantee of `schedule`: compares a job's record with what its function did. */
import assert from 'node:assert/strict';
import type { Client } from '@zkl/client-sdk';

interface Outcome {
  readonly scheduledAt: number;
  readonly until?: number;
  readonly outcome: string;
  readonly attempts: number;
}

/** One call of the function. Times are on the true clock. */
export interface JobCall {
  readonly scheduledAt: number;
  readonly lastSuccessAt: number | undefined;
  readonly token: bigint;
  readonly startMs: number;
  /** When it last saw that its signal was not aborted. */
  aliveMs: number;
  isComplete: boolean;
}

/** Collects all outcomes of a job, of which the record keeps only the latest. */
export class JobLedger {
  readonly #outcomes = new Map<number, Outcome>();
  readonly #faults: string[] = [];
  #createdAtMs = 0;
  #lastMs = 0;
  /** The times of a pause can be on record before this earlier one. */
  #openMs = Infinity;

  constructor(client: Client, name: string) {
    void client.watch(`/schedules/${name}`, { snapshot: true, data: true, stat: true }).forEach((event) => {
      for (const { data, stat } of event.type === 'reset' ? event.nodes : [event]) {
        this.#createdAtMs = stat!.ctime;
        const { runs, current, dueAt } = JSON.parse(Buffer.from(data!).toString()) as {
          runs: Outcome[];
          current?: Outcome;
          dueAt?: number;
        };
        this.#openMs = current?.scheduledAt ?? dueAt ?? Infinity;
        this.#add(runs);
      }
    });
  }

  get outcomes(): Outcome[] {
    return [...this.#outcomes.values()]
      .filter((run) => run.scheduledAt < this.#openMs)
      .sort((a, b) => a.scheduledAt - b.scheduledAt);
  }

  /** All scheduled times up to this one have an outcome. */
  get lastMs(): number {
    return Math.min(this.#lastMs, this.#openMs - 1);
  }

  /** @param evicted - The tokens of runners whose entry was deleted, which allows an overlap. */
  check(calls: readonly JobCall[], periodMs: number, evicted: ReadonlySet<bigint> = new Set()): void {
    assert.deepEqual(this.#faults, [], 'an outcome was taken back');
    for (const call of calls) {
      assert.ok(call.startMs >= call.scheduledAt, 'a run started early');
      const later = calls.filter(({ token }) => token > call.token);
      assert.ok(evicted.has(call.token) || later.every(({ startMs }) => startMs >= call.aliveMs), 'two runs overlap');
    }
    let expectedMs = (Math.floor(this.#createdAtMs / periodMs) + 1) * periodMs;
    let lastSuccessAt: number | undefined;
    for (const { scheduledAt, until = scheduledAt, outcome, attempts } of this.outcomes) {
      assert.equal(scheduledAt, expectedMs, 'the record has a gap');
      expectedMs = until + periodMs;
      const own = calls.filter((call) => call.scheduledAt >= scheduledAt && call.scheduledAt <= until);
      for (const call of own) assert.equal(call.lastSuccessAt, lastSuccessAt, 'a run got a wrong lastSuccessAt');
      if (outcome === 'skipped') assert.equal(own.length, 0, 'a skipped time has run');
      if (outcome === 'failed') assert.equal(attempts, 3, 'a run failed with attempts left');
      if (outcome !== 'succeeded') continue;
      // A paused runner whose entry was deleted can start after its successor.
      const last = own.find((call) => own.every(({ token }) => token <= call.token));
      assert.ok(last?.isComplete, 'an unfinished run is recorded as a success');
      lastSuccessAt = scheduledAt;
    }
  }

  #add(runs: readonly Outcome[]): void {
    const lastMs = Math.max(0, ...runs.map((run) => run.until ?? run.scheduledAt));
    if (lastMs < this.#lastMs) this.#faults.push(`${this.#lastMs} is gone`);
    this.#lastMs = lastMs;
    for (const run of runs) {
      const { outcome } = this.#outcomes.get(run.scheduledAt) ?? run;
      if (outcome !== run.outcome) this.#faults.push(`${run.scheduledAt} was ${outcome}`);
      this.#outcomes.set(run.scheduledAt, run);
    }
  }
}
