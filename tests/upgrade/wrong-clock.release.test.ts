import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { saveBackup } from '@zkl/client-sdk/backup';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Site } from '../restore/support.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { endOf, ServerProcess } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import { BuiltRelease } from './programs.ts';
import { startAs, type ServerProgram } from './release-servers.ts';
import { isInHistory, OLD_RELEASES } from './release-source.ts';

const YEAR_MS = 365 * 86_400_000;
const RELEASE_0_6 = OLD_RELEASES.find(({ name }) => name === '0.6')!;
const yearsAhead = (timeMs: number): number => Math.abs(Math.round((timeMs - Date.now()) / YEAR_MS));

/** Wraps a server program, whose clock is then a year ahead while `setAhead(true)` holds. */
async function withClock(cleanup: Cleanup, program: ServerProgram) {
  const directory = await temporaryDirectory(cleanup);
  const [file, marker] = [join(directory, 'server.mjs'), join(directory, 'ahead')];
  const source = `
    import { existsSync } from 'node:fs';
    const { now } = Date;
    Date.now = () => now() + (existsSync(${JSON.stringify(marker)}) ? ${YEAR_MS} : 0);
    await import(${JSON.stringify(pathToFileURL(program.file))});`;
  await writeFile(file, source);
  return { ...program, file, setAhead: (isAhead: boolean) => (isAhead ? writeFile(marker, '') : rm(marker)) };
}

function zkl(cleanup: Cleanup, { endpoints }: ProcessCluster, ...args: string[]): ServerProcess {
  const program = [process.execPath, process.env['CLI_PROGRAM_UNDER_TEST']!];
  return new ServerProcess(cleanup, [...program, '--endpoints', endpoints.join(','), ...args]);
}

describe.skipIf(!isInHistory(RELEASE_0_6.commit))('a clock that was a year ahead on release 0.6', () => {
  let built: BuiltRelease;
  beforeAll(async () => {
    built = await BuiltRelease.build(RELEASE_0_6);
  });
  afterAll(() => built.remove());

  it('does not mislead a restore or the history of a backup', async () => {
    await using cleanup = new Cleanup();
    const old = await withClock(cleanup, built.server);
    const cluster = await ProcessCluster.of(cleanup, 1);
    await startAs(cluster, 1, old);
    const client = cluster.client(1);
    await until('feature level 5', async () => (await client.cluster.level()).level === 5);
    const site = await Site.of(cleanup, 1, { clusterId: (await client.cluster.status()).clusterId });
    const [early, late, saved] = [site.path('early'), site.path('late'), site.path('saved/')];
    const follow = async (directory: string): Promise<void> => {
      const follower = zkl(cleanup, cluster, 'backup', 'follow', directory, '--json');
      await until('the copy to catch up', () => follower.stdout.includes('"following"'));
      follower.child.kill();
      await follower.ended;
    };
    await client.create('/1-before');
    await follow(early);
    await old.setAhead(true);
    await client.create('/2-ahead');
    await saveBackup(client, saved);
    await old.setAhead(false);
    await client.create('/3-corrected');
    await saveBackup(client, saved);
    await follow(late);
    const time = new Date();
    await until('a later time', () => Date.now() > time.getTime());
    await client.create('/4-mistake');
    for (const directory of [early, late]) await follow(directory);
    await cluster.stop([1]);

    const history = zkl(cleanup, cluster, 'history', '/', '-R', '--from', early, '--since', time.toISOString());
    const { stdout } = await endOf(history);
    expect(stdout).toContain('\n1 change;');
    expect(yearsAhead(Date.parse(/(\S+Z) .*created \/4-mistake/.exec(stdout)![1]!))).toBe(0);

    for (const from of [early, late, saved, cluster.path(1)]) {
      const report = await site.restore(1, from, from === saved ? {} : { until: time });
      expect([report.level, yearsAhead(report.source.timeMs)], from).toEqual([5, 0]);
      await site.serve([1]);
      expect(await site.list(), from).toEqual(['/1-before', '/2-ahead', '/3-corrected']);
      await using restored = site.client();
      expect(yearsAhead((await restored.create('/new')).stat.ctime), from).toBe(0);
      await site.kill();
    }
  });
});
