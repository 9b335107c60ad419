/** Three instances of a job under faults, wrong clocks and commands, all drawn by seed. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  schedule,
  scheduleEach,
  Schedules,
  type Client,
  type ScheduledJobs,
  type ScheduledRun,
  type Transaction,
} from '@zkl/client-sdk';
import type { Scenario } from '@zkl/testing/simulation';
import { Random } from '@zkl/testing/virtual-time';
import { JobLedger, type JobCall } from '../../support/job-ledger.ts';
import { expectFault, startAll } from '../support.ts';
import { Canceller } from './canceller.ts';
import { Operator } from './operator.ts';
import { ServerClocks } from './server-clocks.ts';
import type { TenantSdk } from './tenant-service.ts';

const FAULTS_MS = 60_000;

const cronOf = (periodMs: number): string => `*/${periodMs / 1_000} * * * * *`;

/**
 * @param plant - Changes each transaction of the instances, to plant a bug.
 * @param oldSdk - An earlier release, with which half of the processes start.
 * @param cancels - False keeps a lost cancellation from hiding another effect of a planted bug.
 */
export function keepsGuarantee(
  plant?: (transaction: Transaction) => void,
  oldSdk?: TenantSdk,
  cancels = true,
): Scenario {
  return async (sim) => {
    const random = new Random(sim.seed, 9);
    const periodMs = random.pick([2_000, 5_000, 20_000]);
    const workMsMax = random.pick([100, 3_000, 12_000]);
    const options = {
      retryDelayMs: random.between(0, 3_000),
      timeoutMs: random.pick([undefined, random.between(500, 10_000)]),
      sessionTimeoutMs: random.between(3_000, 10_000),
    };
    const offsetMs = Date.now() - sim.nowMs;
    const trueMs = (): number => Math.ceil(sim.nowMs + offsetMs) + 1;
    const clocks = new ServerClocks(sim, trueMs);
    const calls: JobCall[] = [];
    const work = async ({ scheduledAt, lastSuccessAt, token, signal }: ScheduledRun): Promise<void> => {
      const times = { scheduledAt: scheduledAt.getTime(), lastSuccessAt: lastSuccessAt?.getTime() };
      const call = { ...times, token, startMs: trueMs(), clockMs: clocks.latestMs(), aliveMs: 0, isComplete: false };
      calls.push(call);
      await perform(call, signal).finally(() => Object.assign(call, { endMs: trueMs() }));
    };
    const perform = async (call: JobCall, signal: AbortSignal): Promise<void> => {
      if (operator.isBroken) throw new Error('broken');
      for (let leftMs = random.between(1, workMsMax); leftMs > 0; leftMs -= 500) {
        // It takes a while to stop, as real work does.
        if (signal.aborted) return sleep(random.between(0, workMsMax));
        call.aliveMs = trueMs();
        await sleep(Math.min(500, leftMs));
      }
      if (random.chance(0.2)) throw new Error('failed');
      call.isComplete = true;
    };
    const admin = sim.cluster.client({ logger: false });
    const ledger = new JobLedger(admin, 'job');
    await ledger.ready();
    const canceller = new Canceller(sim, new Random(sim.seed, 12), trueMs);
    const operator = new Operator(sim, admin, random, trueMs, periodMs);
    startAll(sim, async (p) => {
      const old = oldSdk && random.pick([oldSdk, undefined]);
      const clientOptions = { drainTimeoutMs: random.between(100, 5_000) };
      const client = old?.createClient(clientOptions) ?? p.client(clientOptions);
      if (plant !== undefined) changeTransactions(client, plant);
      process.once('SIGTERM', () => void client.close());
      // With a list, a new expression is an edit. Without one, the job is closed and opened again.
      const hasList = old === undefined && sim.seed % 2 === 0;
      let list: ScheduledJobs | undefined;
      while (!p.signal.aborted) {
        const { deployedMs } = operator;
        const cron = deployedMs && cronOf(deployedMs);
        const job = cron && !hasList && (old?.schedule ?? schedule)(client, 'job', { ...options, cron }, work);
        if (cron && hasList) {
          list ??= scheduleEach(client, 'schedules', { ...options, path: '/' }, work);
          list.set([{ name: 'job', cron }]);
        } else {
          await list?.close();
          list = undefined;
        }
        do await sleep(random.between(500, 4_000), undefined, { ref: false });
        while (operator.deployedMs === deployedMs);
        if (job) await job.close();
      }
    });
    await Promise.all([
      operator.work(FAULTS_MS),
      cancels && canceller.work(FAULTS_MS),
      clocks.step(random, FAULTS_MS),
      sim.faults(FAULTS_MS),
    ]);
    await sim.cluster.whenServing();
    const endMs = trueMs();
    const isWell = async (): Promise<boolean> =>
      ledger.lastMs >= endMs &&
      calls.some(({ scheduledAt, startMs }) => scheduledAt >= endMs && startMs >= scheduledAt) &&
      (await new Schedules(admin).get('job').catch(expectFault))?.cron === cronOf(operator.deployedMs!);
    while (!(await isWell()) && trueMs() < endMs + 400_000) {
      await operator.resume().catch(expectFault);
      await sim.sleep(2_000);
    }
    ledger.check(calls, periodMs, operator);
    assert.ok(await isWell(), 'the job has stopped');
    assert.ok(ledger.planCount === 1 || clocks.errorMs > 90_000, 'the job has gone back in time');
    operator.check(ledger, clocks.errorMs === 0);
    canceller.check(ledger, calls, operator.evicted);
  };
}

function changeTransactions(client: Client, change: (transaction: Transaction) => void): void {
  const open = client.session.bind(client);
  client.session = async (options) => {
    const session = await open(options);
    const begin = session.transaction.bind(session);
    session.transaction = () => {
      const transaction = begin();
      change(transaction);
      return transaction;
    };
    return session;
  };
}
