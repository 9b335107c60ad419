import assert from 'node:assert/strict';
import { schedule, Schedules, type ScheduleOptions } from '@zkl/client-sdk';
import { expect, onTestFinished, test, vi } from 'vitest';
import { simulate, type Scenario } from './index.ts';

const OPTIONS = { seeds: 2, minimise: false, ioTimeoutMs: 240_000 };

/** Resolves with the calls of each seed, and fails a seed in which a job has not run. */
async function callsOf(jobs: Record<string, ScheduleOptions>, lengthMs = 50_000): Promise<string[][]> {
  const seeds: string[][] = [];
  const result = await simulate(async (sim) => {
    const calls = new Map<string, string>();
    sim.process('a', (p) => {
      const client = p.client({ chroot: '/app' });
      for (const [name, options] of Object.entries(jobs))
        schedule(client, name, options, ({ scheduledAt }) => {
          assert.ok(Math.abs(Date.now() - scheduledAt.getTime()) < lengthMs);
          calls.set(name, `${name} ${scheduledAt.toISOString().slice(0, 16)}`);
        });
    });
    await sim.cluster.client().create('/app', null);
    await sim.sleep(lengthMs);
    seeds[sim.seed - 1] = [...calls.values()].sort();
    await sim.faults(1_000, ['deploy']);
    await sim.sleep(1_000);
    assert.equal(calls.size, Object.keys(jobs).length);
  }, OPTIONS);
  expect(result).toEqual({ seeds: 2, faults: expect.any(Number) as number });
  return seeds;
}

test('finds the bug in a job for 3:00, and says when the clock has started', async () => {
  const scenario: Scenario = async (sim) => {
    const mail = { send: () => assert.fail('the job is broken') };
    for (const name of ['a', 'b'])
      sim.process(name, (p) => schedule(p.client(), 'invoices', { cron: '0 3 * * *' }, () => p.remote(mail).send()));
    await sim.faults(60_000);
    await sim.sleep(15_000);
  };
  await expect(simulate(scenario, { ...OPTIONS, seed: 1, minimise: true })).rejects.toThrow(
    /with no faults: the job is broken.*started at 2024-01-01T02:59:30/s,
  );
});

test('every job runs in every seed, and they take turns to run at their own time', async () => {
  const jobs = { a: { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, b: { cron: '15 9 * * FRI' } };
  expect(await callsOf(jobs, 20_000)).toEqual([
    ['a 2024-01-01T02:00', 'b 2024-01-01T02:00'],
    ['a 2024-01-05T09:15', 'b 2024-01-05T09:15'],
  ]);
});

test('a job that is due keeps its time beside one that is not', async () => {
  const [calls] = await callsOf({ a: { cron: '0 0 * * *' }, b: { cron: '0 3 * * *' } });
  expect(calls).toEqual(['a 2024-01-01T00:00', 'b 2024-01-01T00:00']);
});

test('names the jobs that ran in no seed', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const { jobsNeverRun } = await simulate(async (sim) => {
    sim.process('a', (p) => {
      const client = p.client();
      schedule(client, 'often', { cron: '*/2 * * * * *' }, () => undefined);
      schedule(client, 'over', { cron: '0 0 3 * * * 2020' }, () => undefined);
      schedule(client, 'paused', { cron: '0 3 * * *' }, () => undefined);
    });
    await sim.sleep(2_000);
    await new Schedules(sim.cluster.client()).pause('paused');
    await sim.faults(10_000, ['deploy']);
  }, OPTIONS);
  expect(jobsNeverRun).toEqual(['/schedules/over', '/schedules/paused']);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('/schedules/paused'), { code: 'ZKL_JOBS_NEVER_RUN' });
});
