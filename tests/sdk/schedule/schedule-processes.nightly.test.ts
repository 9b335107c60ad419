import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { Random } from '@zkl/testing/virtual-time';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { JobLedger, type JobCall } from '../../support/job-ledger.ts';
import { eventually, until } from '../../support/until.ts';
import { isInHistory, PREVIOUS_RELEASE, ReleaseSource } from '../../upgrade/release-source.ts';

const FAULTS = 50;

const PROGRAM = 'tests/sdk/programs/two-schedules.ts';

/** Today's program, with the SDK of the previous release. */
async function oldProgram(cleanup: Cleanup): Promise<string> {
  const source = await ReleaseSource.of(PREVIOUS_RELEASE.commit);
  cleanup.add(() => source.remove());
  await cp(new URL(`../../../${PROGRAM}`, import.meta.url), join(source.folder, PROGRAM));
  return source.program('client-sdk', PROGRAM);
}

it.skipIf(!isInHistory(PREVIOUS_RELEASE.commit)).for([
  ['this release', false],
  ['the previous and this release', true],
] as const)(
  'the record of three processes of %s agrees with their jobs, through deploys, kills and outages',
  { tags: 'signals', timeout: 900_000 },
  async ([, isMixed]) => {
    await using cleanup = new Cleanup();
    const programs = [fileURLToPath(await freshProgram(PROGRAM)), ...(isMixed ? [await oldProgram(cleanup)] : [])];
    let started = 0;
    const cluster = cleanup.use(await Cluster.start(3));
    const journal = join(await temporaryDirectory(cleanup), 'journal');
    const client = cluster.client();
    const jobs = Object.entries({ short: 1_000, long: 3_000 }).map(([name, periodMs]) => ({
      name,
      periodMs,
      ledger: new JobLedger(client, name),
    }));
    const start = async () => {
      const release = started++ % programs.length;
      const child = spawn(process.execPath, [programs[release]!, cluster.endpoints.join(), journal, String(release)], {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      cleanup.add(() => child.kill('SIGKILL'));
      const exited = once(child, 'exit');
      await eventually('the start', once(child.stdout, 'data'));
      return async (signal: NodeJS.Signals) => {
        child.kill(signal);
        expect(await eventually('the exit', exited)).toEqual(signal === 'SIGTERM' ? [0, null] : [null, signal]);
      };
    };
    const stops = await Promise.all([start(), start(), start()]);
    const random = new Random(firstSeed(), 1);
    for (let fault = 0; fault < FAULTS; fault += 1) {
      const kind = random.pick(['SIGTERM', 'SIGTERM', 'SIGTERM', 'SIGKILL', 'SIGKILL', 'outage'] as const);
      if (kind === 'outage') {
        // The outage lasts until this session expires, before or after those of the instances.
        const session = await client.session({ timeoutMs: random.pick([500, 3_000]) });
        await cluster.kill();
        await until(() => session.signal.aborted);
        await cluster.serve(cluster.ids);
      } else {
        const stopped = await Promise.all(stops.splice(0, random.pick([1, 1, 3])).map((stop) => stop(kind)));
        stops.push(...(await Promise.all(stopped.map(start))));
      }
      const { lastMs } = jobs[0]!.ledger;
      if (random.chance(0.7)) await until(() => jobs[0]!.ledger.lastMs > lastMs);
    }
    const endMs = Date.now();
    await until(() => jobs.every(({ ledger }) => ledger.lastMs > endMs));
    await Promise.all(stops.map((stop) => stop('SIGTERM')));

    const lines = (await readFile(journal, 'utf8'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as JobCall & { name: string; tag: string });
    for (const { name, periodMs, ledger } of jobs) {
      const latest = new Map(lines.filter((line) => line.name === name).map((line) => [line.token, line]));
      const calls = [...latest.values()].map((call) => ({ ...call, token: BigInt(call.token) }));
      ledger.check(calls, periodMs);
      expect(new Set(calls.map(({ tag }) => tag)).size, 'each release has run the job').toBe(programs.length);
      const count = (kind: string): string =>
        `${ledger.outcomes.filter(({ outcome }) => outcome === kind).length} ${kind}`;
      process.stdout.write(
        `${name}: ${calls.length} calls; ${['succeeded', 'failed', 'skipped'].map(count).join(', ')}\n`,
      );
      if (name === 'long') expect(calls.some(({ isComplete }) => !isComplete)).toBe(true);
    }
  },
);
