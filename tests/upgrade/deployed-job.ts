import assert from 'node:assert/strict';
import * as currentSdk from '@zkl/client-sdk';
import type { Cleanup } from '../support/cleanup.ts';
import { JobLedger, type JobCall } from '../support/job-ledger.ts';
import { until } from '../support/until.ts';
import { SESSION_TIMEOUT_MS } from './clients.ts';

/** The functions that a job needs. */
export type JobSdk = Pick<typeof currentSdk, 'createClient' | 'schedule'>;

const NAME = 'report';
const PERIOD_MS = 1_000;
/** Longer than the period, so that only the job's lock keeps the other instance from starting. */
const RUN_MS = 1_100;

interface Instance {
  readonly sdk: JobSdk;
  readonly client: currentSdk.Client;
  isRunning: boolean;
  isClosing: boolean;
}

/** A scheduled job on two instances with an earlier SDK, which a deploy replaces by today's. */
export class DeployedJob {
  readonly #cleanup: Cleanup;
  readonly #endpoints: readonly string[];
  readonly #ledger: JobLedger;
  readonly #calls: (JobCall & { readonly sdk: JobSdk })[] = [];
  readonly #old: Set<Instance>;
  #deploying: Promise<void> = Promise.resolve();

  constructor(cleanup: Cleanup, endpoints: readonly string[], oldSdk: JobSdk) {
    this.#cleanup = cleanup;
    this.#endpoints = endpoints;
    this.#ledger = new JobLedger(cleanup.use(currentSdk.createClient({ endpoints })), NAME);
    this.#old = new Set([this.#start(oldSdk), this.#start(oldSdk)]);
  }

  /** Replaces an old instance, if one is left. The servers' restarts continue meanwhile. */
  replaceOne(): void {
    this.#deploying = this.#deploying.then(() => this.#replaceOne());
    // `check` reports the error.
    this.#deploying.catch(() => undefined);
  }

  /** Checks that the job still runs, that its record has no gap, and that no runs overlapped. */
  async check(): Promise<void> {
    await this.#deploying;
    const ledger = this.#ledger;
    const { scheduledAt: latestMs } = this.#calls.at(-1)!;
    const { lastMs } = ledger;
    await until('the job to continue', () => ledger.lastMs > lastMs && ledger.lastMs >= latestMs);
    await until('all runs to be on record', () => this.#calls.every(({ token }) => ledger.starts.has(token)));
    ledger.check(this.#calls, PERIOD_MS);

    const ended = this.#calls.filter(({ scheduledAt }) => scheduledAt <= ledger.lastMs);
    const completed = ended.filter(({ isComplete }) => isComplete);
    const started = [...new Set(timesOf(ended))];
    const succeeded = ledger.outcomes.filter(({ outcome }) => outcome === 'succeeded');
    assert.deepEqual(timesOf(completed), started, 'a time was started, but not completed exactly once');
    assert.deepEqual(timesOf(succeeded), started, 'a completed run is not recorded as a success');
    assert.equal(ended.length - completed.length, 2, 'only the two replacements may interrupt a run');
    assert.equal(new Set(completed.map(({ sdk }) => sdk)).size, 2, 'a release has completed no run');
  }

  /** Closes the instance in the middle of a run, which another one must then repeat. */
  async #replaceOne(): Promise<void> {
    if (this.#old.size === 0) return;
    await until('a completed run', () => this.#calls.some(({ isComplete }) => isComplete));
    const instance = await until('a run on an old instance', () => [...this.#old].find(({ isRunning }) => isRunning));
    this.#old.delete(instance);
    await close(instance);
    this.#start(currentSdk);
  }

  #start(sdk: JobSdk): Instance {
    const timeouts = { sessionTimeoutMs: SESSION_TIMEOUT_MS, drainTimeoutMs: SESSION_TIMEOUT_MS };
    const client = sdk.createClient({ endpoints: this.#endpoints, logger: false, ...timeouts });
    const instance: Instance = { sdk, client, isRunning: false, isClosing: false };
    this.#cleanup.add(() => close(instance));
    sdk.schedule(client, NAME, { cron: '* * * * * *' }, (run) => this.#run(instance, run));
    return instance;
  }

  async #run(instance: Instance, { scheduledAt, lastSuccessAt, token }: currentSdk.ScheduledRun): Promise<void> {
    const startMs = Date.now();
    const times = { scheduledAt: scheduledAt.getTime(), lastSuccessAt: lastSuccessAt?.getTime(), startMs };
    const call = { ...times, sdk: instance.sdk, token, aliveMs: Infinity, isComplete: false };
    this.#calls.push(call);
    // A restart can reset the ledger's watch, which would then miss a run that has already ended.
    await until('the run to be on record', () => this.#ledger.starts.has(token));
    instance.isRunning = true;
    await until(() => instance.isClosing || Date.now() - startMs >= RUN_MS);
    instance.isRunning = false;
    call.aliveMs = Date.now();
    if (instance.isClosing) throw new Error('The deploy has stopped the run');
    call.isComplete = true;
  }
}

function close(instance: Instance): Promise<void> {
  instance.isClosing = true;
  return instance.client.close();
}

function timesOf(runs: readonly { readonly scheduledAt: number }[]): number[] {
  return runs.map(({ scheduledAt }) => scheduledAt);
}
