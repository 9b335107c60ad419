/** Three instances of a job under faults of all kinds, with every duration drawn by seed. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { schedule, Schedules, type Client, type ScheduledRun, type Transaction } from '@zkl/client-sdk';
import type { Scenario, Simulation } from '@zkl/testing/simulation';
import { Random } from '@zkl/testing/virtual-time';
import { JobLedger, type JobCall } from '../../support/job-ledger.js';
import { expectFault, startAll } from '../support.js';

const FAULTS_MS = 60_000;

/** @param plant - Changes each transaction of the instances, to plant a bug. */
export function keepsGuarantee(plant?: (transaction: Transaction) => void): Scenario {
  return async (sim) => {
    const random = new Random(sim.seed, 9);
    const periodMs = random.pick([2_000, 5_000, 20_000]);
    const workMsMax = random.pick([100, 3_000, 12_000]);
    const options = {
      cron: `*/${periodMs / 1_000} * * * * *`,
      retryDelayMs: random.between(0, 3_000),
      timeoutMs: random.pick([undefined, random.between(500, 10_000)]),
      sessionTimeoutMs: random.between(3_000, 10_000),
    };
    const offsetMs = Date.now() - sim.nowMs;
    const trueMs = (): number => Math.ceil(sim.nowMs + offsetMs) + 1;
    const calls: JobCall[] = [];
    const work = async ({ scheduledAt, lastSuccessAt, token, signal }: ScheduledRun): Promise<void> => {
      const times = { scheduledAt: scheduledAt.getTime(), lastSuccessAt: lastSuccessAt?.getTime() };
      const call = { ...times, token, startMs: trueMs(), aliveMs: 0, isComplete: false };
      calls.push(call);
      for (let leftMs = random.between(1, workMsMax); leftMs > 0; leftMs -= 500) {
        // It takes a while to stop, as real work does.
        if (signal.aborted) return sleep(random.between(0, workMsMax));
        call.aliveMs = trueMs();
        await sleep(Math.min(500, leftMs));
      }
      if (random.chance(0.2)) throw new Error('failed');
      call.isComplete = true;
    };
    const operator = sim.cluster.client({ logger: false });
    const ledger = new JobLedger(operator, 'job');
    startAll(sim, (p) => {
      const client = p.client({ drainTimeoutMs: random.between(100, 5_000) });
      if (plant !== undefined) changeTransactions(client, plant);
      process.once('SIGTERM', () => void client.close());
      schedule(client, 'job', options, work);
    });
    const [evicted] = await Promise.all([operate(sim, operator, random), sim.faults(FAULTS_MS)]);
    await sim.cluster.whenServing();
    const endMs = trueMs();
    while (ledger.lastMs < endMs && trueMs() < endMs + 300_000) {
      await new Schedules(operator).resume('job').catch(expectFault);
      await sim.sleep(2_000);
    }
    ledger.check(calls, periodMs, evicted);
    assert.ok(ledger.lastMs >= endMs, 'the job has stopped');
  };
}

/** Pauses and resumes the job, and deletes queue entries, whose tokens it resolves with. */
async function operate(sim: Simulation, client: Client, random: Random): Promise<Set<bigint>> {
  const jobs = new Schedules(client);
  const evicted = new Set<bigint>();
  const evict = async (): Promise<void> => {
    const [first] = (await client.listChildren('/schedules/job/runners', { withStat: true })).children;
    if (first === undefined) return;
    evicted.add(first.stat!.czxid);
    await client.delete(`/schedules/job/runners/${first.name}`);
  };
  for (let left = random.between(0, 4); left > 0; left -= 1) {
    await sim.sleep(random.between(0, FAULTS_MS / 4));
    await random
      .pick([evict, evict, () => jobs.pause('job'), () => jobs.resume('job')])()
      .catch(expectFault);
  }
  return evicted;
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
