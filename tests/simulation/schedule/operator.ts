/** What people do to a job, drawn by seed, and the checks of what each command promises. */
import assert from 'node:assert/strict';
import { isZklError, Schedules, type Client, type JobStatus } from '@zkl/client-sdk';
import type { Simulation } from '@zkl/testing/simulation';
import type { Random } from '@zkl/testing/virtual-time';
import type { JobLedger } from '../../support/job-ledger.ts';
import { expectFault } from '../support.ts';

const JOB = '/schedules/job';

/** From the response of one command to the start of another, on the true clock. */
interface Span {
  readonly fromMs: number;
  untilMs: number;
}

export class Operator {
  /** The period of the version that is deployed. Undefined while the service is stopped. */
  deployedMs: number | undefined;
  /** The period of the other version, once that has been deployed. */
  otherPeriodMs: number;
  /** While it is true, the job's function fails at once. */
  isBroken = false;
  /** The tokens of the queue entries that it has deleted. */
  readonly evicted = new Set<bigint>();
  readonly #sim: Simulation;
  readonly #client: Client;
  readonly #jobs: Schedules;
  readonly #random: Random;
  readonly #trueMs: () => number;
  readonly #periodMs: number;
  /** Their times must be skipped. */
  readonly #pauses: Span[] = [];
  /** No attempt may start in them. Unlike a pause, `retry` and `runNow` end one. */
  readonly #holds: Span[] = [];
  readonly #retried: number[] = [];
  #unknownRetries = 0;

  constructor(sim: Simulation, client: Client, random: Random, trueMs: () => number, periodMs: number) {
    [this.#sim, this.#client, this.#random, this.#trueMs] = [sim, client, random, trueMs];
    this.#jobs = new Schedules(client);
    this.deployedMs = this.otherPeriodMs = this.#periodMs = periodMs;
  }

  async work(forMs: number): Promise<void> {
    const actions = [
      this.#evict,
      this.#pause,
      this.resume,
      this.#retry,
      this.#repair,
      this.#repair,
      this.#deploy,
      this.#copy,
    ];
    // Each seed uses a few kinds, so that they meet each other.
    const chosen = [this.#evict, ...this.#random.shuffled(actions).slice(0, this.#random.between(1, 4))];
    const count = this.#random.between(0, 8);
    const endMs = this.#trueMs() + forMs;
    for (let left = count; left > 0 && this.#trueMs() < endMs; left -= 1) {
      await this.#sim.sleep(this.#random.between(0, (2 * forMs) / (count + 2)));
      await this.#random.pick(chosen)().catch(expectFault);
    }
  }

  readonly resume = async (): Promise<void> => {
    this.#end(this.#pauses);
    this.#end(this.#holds);
    await this.#jobs.resume('job');
  };

  /**
   * @param hasTrueClocks - Spans can be compared with the record only if no server's clock erred.
   */
  check(ledger: JobLedger, hasTrueClocks: boolean): void {
    const retried = ledger.requested.filter(({ isRetry }) => isRetry).map(({ scheduledAt }) => scheduledAt);
    for (const time of new Set(this.#retried)) assert.ok(retried.includes(time), 'a retry has not run');
    assert.ok(retried.length <= this.#retried.length + this.#unknownRetries, 'a retry ran that nobody asked for');
    if (!hasTrueClocks) return;
    const isIn = (spans: readonly Span[], ms: number): boolean =>
      spans.some(({ fromMs, untilMs }) => ms > fromMs && ms < untilMs);
    for (const { scheduledAt, until = scheduledAt, reason } of ledger.outcomes)
      if (isIn(this.#pauses, scheduledAt) || isIn(this.#pauses, until))
        assert.equal(reason, 'paused', 'a time of a pause is not on record as paused');
    for (const { startedAt } of ledger.starts.values())
      assert.ok(!isIn(this.#holds, startedAt!), 'an attempt started after a pause');
  }

  #end(spans: readonly Span[]): void {
    for (const span of spans) span.untilMs = Math.min(span.untilMs, this.#trueMs() - 5);
  }

  readonly #evict = async (): Promise<void> => {
    const [first] = (await this.#client.listChildren(`${JOB}/runners`, { withStat: true })).children;
    if (first === undefined) return;
    this.evicted.add(first.stat!.czxid);
    await this.#client.delete(`${JOB}/runners/${first.name}`);
  };

  readonly #pause = async (): Promise<void> => {
    await this.#jobs.pause('job');
    this.#sim.log('the operator has paused the job');
    for (const spans of [this.#pauses, this.#holds]) spans.push({ fromMs: this.#trueMs(), untilMs: Infinity });
  };

  /** Repeats any of the times that have failed. */
  readonly #retry = async (): Promise<void> => {
    const failed = (await this.#jobs.get('job')).runs.filter(({ outcome }) => outcome === 'failed');
    if (failed.length === 0) return;
    const scheduledAt = this.#random.pick([undefined, this.#random.pick(failed).scheduledAt]);
    this.#end(this.#holds);
    try {
      this.#retried.push((await this.#jobs.retry('job', { scheduledAt })).getTime());
      this.#sim.log('the operator has asked for a retry');
    } catch (error) {
      if (!isZklError(error)) throw error;
      if (error.outcome === 'unknown') this.#unknownRetries += 1;
    }
  };

  /** Lets the job fail, pauses it, repeats the time as the errors advise, and may pause again. */
  readonly #repair = async (): Promise<void> => {
    this.isBroken = true;
    try {
      await this.resume();
      await this.#until(({ problems }) => problems.some(({ kind }) => kind === 'failed'));
      await this.#pause();
    } finally {
      this.isBroken = false;
    }
    if ((await this.#until(({ runs }) => runs[0]?.outcome !== 'running')).runs[0]?.outcome === 'waiting') {
      this.#end(this.#holds);
      await this.#jobs.runNow('job');
      await this.#until(({ runs }) => !['running', 'waiting'].includes(runs[0]!.outcome));
    }
    await this.#retry();
    await this.#sim.sleep(this.#random.between(0, 3_000));
    await this.#random.pick([this.#pause, this.resume])();
  };

  /** Gives up after a while, because faults may keep the job from running. */
  async #until(isMet: (job: JobStatus) => boolean): Promise<JobStatus> {
    for (const endMs = this.#trueMs() + 15_000; ; await this.#sim.sleep(1_000)) {
      const job = await this.#jobs.get('job');
      if (isMet(job) || this.#trueMs() > endMs) return job;
    }
  }

  /** Deploys another expression, or rolls that back. */
  readonly #deploy = (): Promise<void> => {
    this.otherPeriodMs = this.#periodMs === 20_000 ? 10_000 : 2 * this.#periodMs;
    this.deployedMs = this.deployedMs === this.#periodMs ? this.otherPeriodMs : this.#periodMs;
    this.#sim.log(`the operator deploys a period of ${this.deployedMs} ms`);
    return Promise.resolve();
  };

  /** Like an export and an import, it keeps names and data, and loses the times and zxids. */
  readonly #copy = async (): Promise<void> => {
    if (this.#random.chance(0.7)) await this.#pause();
    const { deployedMs } = this;
    this.deployedMs = undefined;
    try {
      for (let tries = 0; tries < 5; tries += 1) {
        await this.#sim.sleep(this.#random.between(0, 10_000));
        if (await this.#replaceZnodes()) return this.#sim.log('the operator has exported and imported the job');
      }
    } finally {
      this.deployedMs = deployedMs;
    }
  };

  /** False while the job has an instance. */
  async #replaceZnodes(): Promise<boolean> {
    const { data, stat } = await this.#client.get(JOB);
    const { children } = await this.#client.listChildren(JOB, { withData: true });
    const steps = this.#client.transaction().when(JOB, { mzxid: stat.mzxid }).when(JOB, { cversion: stat.cversion });
    steps.delete(`${JOB}/instances`).delete(`${JOB}/runners`).deleteRecursive(JOB).create(JOB, data);
    for (const child of children) steps.create(`${JOB}/${child.name}`, child.data);
    const { branch, committed } = await steps.run();
    return committed && branch === 'then';
  }
}
