import { schedule, scheduleEach, Schedules } from '@zkl/client-sdk';
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';

test('a list removes a job that it never had only after a delay, and no job of schedule', async () => {
  await simulate(
    async (sim) => {
      const client = sim.cluster.client();
      const [cron, path, work] = ['* * * * * *', '/schedules/tenants', () => undefined];
      const namesAfter = async (ms: number): Promise<string[]> => {
        await sim.sleep(ms);
        return (await new Schedules(client, path).list()).map(({ name }) => name);
      };
      const fixed = schedule(client, 'fixed', { cron, path }, work);
      const before = scheduleEach(client, 'tenants', {}, work);
      before.set([{ name: 'old', cron }]);
      await sim.sleep(3_000);
      await Promise.all([fixed.close(), before.close()]);
      scheduleEach(client, 'tenants', {}, work).set([]);
      expect(await namesAfter(15_000)).toEqual(['fixed', 'old']);
      sim.process('other', (p) => void scheduleEach(p.client(), 'tenants', {}, work).set([]));
      await sim.faults(10_000, ['outage']);
      expect(await namesAfter(45_000)).toEqual(['fixed']);
    },
    { seeds: 1, ioTimeoutMs: 240_000 },
  );
});

test('a job that is switched off and on during an outage skips only the times in between', async () => {
  await simulate(
    async (sim) => {
      const list = [{ name: 'acme', cron: '0 * * * * *' }];
      const times: number[] = [];
      const jobs = scheduleEach(sim.cluster.client(), 'tenants', {}, (run) => times.push(run.scheduledAt.getTime()));
      jobs.set(list);
      while (times.length === 0) await sim.sleep(1_000);
      const untilSecond = (second: number) => sim.sleep(times[0]! + second * 1_000 - Date.now());
      const server = sim.cluster.servers[0]!;
      await untilSecond(5);
      await server.kill();
      await untilSecond(50);
      jobs.set([]);
      await untilSecond(80);
      jobs.set(list);
      await untilSecond(125);
      await server.start();
      await untilSecond(170);
      expect(times.map((ms) => ms - times[0]!)).toEqual([0, 120_000]);
      // A simulation without a process and a drawn fault is rejected.
      sim.process('other', (p) => void scheduleEach(p.client(), 'tenants', {}, () => undefined).set([]));
      await sim.faults(10_000, ['outage']);
    },
    { seeds: 1, ioTimeoutMs: 240_000 },
  );
});
