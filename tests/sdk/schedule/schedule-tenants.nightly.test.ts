import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Schedules, type JobStatus } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';

const NAMES = Array.from({ length: 1_000 }, (_, index) => String(index));
const BUSY = NAMES.slice(0, 20);
const RARELY = '0 3 29 2 *';
const MINUTE_MS = 60_000;

const everyMinute = (name: string): string => `${Number(name) % 60} * * * * *`;

it(
  "1,000 tenants' jobs go through edits, a deploy, a kill and an outage",
  { tags: 'signals', timeout: 300_000 },
  async () => {
    await using cleanup = new Cleanup();
    const program = fileURLToPath(await freshProgram('tests/sdk/programs/tenant-jobs.ts'));
    const cluster = cleanup.use(await Cluster.start(1));
    const journal = join(await temporaryDirectory(cleanup), 'journal');
    writeFileSync(journal, '');
    const client = cluster.client({ timeoutMs: PATIENCE_MS });
    const records = new Schedules(client, '/schedules/tenants');
    const lines = () =>
      readFileSync(journal, 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => line.split(' '));
    const timesOf = (step: string, name: string, among = lines()) =>
      among.filter((line) => line[0] === step && line[1] === name).map((line) => Number(line[2]));
    const define = (cronOf: (name: string) => string) =>
      client.put('/tenants', JSON.stringify(NAMES.map((name) => ({ name, cron: cronOf(name) }))));
    const untilAll = (isMet: (job: JobStatus) => boolean, count = NAMES.length) =>
      until(
        String(isMet),
        async () => {
          // Each poll makes 1,000 reads.
          await sleep(1_000);
          const jobs = await records.list();
          return jobs.length === count && jobs.every(isMet) && jobs;
        },
        2 * MINUTE_MS,
      );
    const start = (name: string) => {
      const child = spawn(process.execPath, [program, cluster.endpoints.join(), journal, name], { stdio: 'inherit' });
      cleanup.add(() => child.kill('SIGKILL'));
      const exited = once(child, 'exit');
      return async (signal: NodeJS.Signals) => {
        child.kill(signal);
        expect(await eventually('the exit', exited)).toEqual(signal === 'SIGTERM' ? [0, null] : [null, signal]);
      };
    };

    await define(() => RARELY);
    const stops = ['a', 'b', 'c'].map(start);
    await untilAll(({ instances, nextAt }) => instances.length === 3 && nextAt !== undefined);
    await until('idle jobs to write nothing, although their list is set again', async () => {
      const list = (await client.get('/tenants')).text();
      await client.put('/tenants', JSON.stringify((JSON.parse(list) as unknown[]).reverse()));
      await sleep(3_000);
      await client.put('/busy', JSON.stringify(BUSY));
      return (await client.get('/busy')).stat.mzxid === (await client.get('/tenants')).stat.mzxid + 1n;
    });

    await Promise.all(BUSY.map((name) => records.runNow(name)));
    await until(() => BUSY.every((name) => timesOf('start', name).length > 0));
    const edited = (name: string): string => (BUSY.includes(name) ? '0 4 29 2 *' : everyMinute(name));
    await define(edited);
    await untilAll(({ name, expressions }) => expressions.every(({ cron }) => cron === edited(name)));
    const editedMs = Date.now();
    for (const name of BUSY)
      expect((await records.get(name)).runs).toMatchObject([{ outcome: 'running', attempts: 1, interruptions: 0 }]);

    for (const name of ['d', 'e', 'f']) {
      stops.push(start(name));
      await untilAll(({ instances }) => instances.includes(name));
      await stops.shift()!('SIGTERM');
    }
    await untilAll(({ name, runs }) => !BUSY.includes(name) || runs[0]?.outcome === 'running');
    for (const name of BUSY) expect((await records.get(name)).runs).toMatchObject([{ attempts: 1, interruptions: 1 }]);

    await stops.shift()!('SIGKILL');
    await client.put('/busy', '[]');
    // The outage outlasts this session, and so those of the instances.
    const session = await client.session({ timeoutMs: 11_000 });
    await cluster.kill();
    stops.push(start('g'));
    await until(() => session.signal.aborted);
    await cluster.serve(cluster.ids);
    const backMs = Date.now();
    const jobs = await untilAll(
      ({ instances, lastSuccessAt, nextAt, runs }) =>
        instances.toSorted().join() === 'e,f,g' &&
        lastSuccessAt !== undefined &&
        nextAt!.getTime() > backMs &&
        runs.every(({ outcome, scheduledAt }) => outcome !== 'running' || scheduledAt.getTime() > backMs),
    );
    await client.put('/tenants', '[]');
    await untilAll(() => true, 0);
    await Promise.all(stops.map((stop) => stop('SIGTERM')));

    const all = lines();
    for (const { name, runs } of jobs) {
      const tokens = all.filter((line) => line[1] === name).map((line) => BigInt(line[3]!));
      expect(tokens, `runs of ${name} overlap`).toEqual(tokens.toSorted((a, b) => Number(a - b)));
      expect(runs.filter(({ outcome }) => outcome === 'failed' || outcome === 'skipped')).toEqual([]);
      if (BUSY.includes(name)) continue;
      const offsetMs = (Number(name) % 60) * 1_000;
      const firstMs = Math.ceil((editedMs - offsetMs) / MINUTE_MS) * MINUTE_MS + offsetMs;
      for (let ms = firstMs; ms <= backMs; ms += MINUTE_MS)
        expect(timesOf('end', name, all), JSON.stringify(runs)).toContain(ms);
    }
  },
);
