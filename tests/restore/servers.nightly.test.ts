// Tests how old and empty servers react to a restored one.
import { openDataFolder } from '@zkl/log-store';
import { createServerIn } from '@zkl/server/testing';
import { describe, it, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { quickExit, type TestServerOptions } from '../support/cluster.ts';
import { endOf, ServerProcess } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import { Site } from './support.ts';

const ALL = [1, 2, 3];
const EXISTING = { initialClusterState: 'existing' } as const;

/** Starts a cluster of three servers that all hold the znode `/kept`. */
async function threeWithData(cleanup: Cleanup, options?: TestServerOptions): Promise<Site> {
  const site = await Site.of(cleanup, 3, options);
  await site.serve(ALL);
  await site.create('/kept');
  await site.untilConverged(ALL);
  return site;
}

describe.concurrent('a restored cluster', () => {
  it('a restored cluster refuses an old server, even one that starts before the restored server', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const site = await threeWithData(cleanup, quickExit());
    const file = await site.backup();
    await site.create('/undone');
    await site.untilConverged(ALL);
    await site.kill();
    await site.wipe([2]);
    const { history, parentHistory = '' } = await site.restore(1, file);
    const [old, empty] = await Promise.all([site.start(3), site.start(2)]);
    await until('their link', () => empty.status().peers.some(({ connected }) => connected));
    await site.start(1);
    await site.untilConverged([1, 2]);
    const end = await old.failed;
    expect(end.exitCode).toBe(2);
    expect(end.message).toMatch(
      new RegExp(`3 holds cluster UUID ${parentHistory.slice(0, 8)}.*${history.slice(0, 8)}`),
    );
    await site.wipe([3]);
    await site.serve([3], EXISTING);
    expect(await site.list()).toEqual(['/kept']);
  });

  it('an empty server whose transfer of restored data failed does not elect an old server', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await threeWithData(cleanup);
    await site.kill();
    await site.wipe([2]);
    const { history } = await site.restore(1, site.path(1));
    await site.start(1);
    const store = await openDataFolder(site.path(2), { serverId: 2, clusterId: 'zkl' });
    const install = vi.spyOn(store, 'installSnapshot').mockRejectedValue(new Error('the transfer breaks'));
    await using empty = await createServerIn({ openStore: () => Promise.resolve(store) }, site.optionsOf(2));
    await until('the transfer', () => install.mock.calls.length > 0);
    await Promise.all([site.kill(), empty.stop({ graceful: false })]);

    site.log.lines.length = 0;
    const [waiting, old] = await Promise.all([site.start(2, EXISTING), site.start(3)]);
    await until('their connection', () => old.status().notServing?.includes('Server 2 cannot vote'));
    expect(waiting.status().standing).toBe('fresh');
    expect(site.log.events('serving')).toEqual([]);
    await site.kill([2]);
    await site.start(1);
    const status = [
      process.env['CLI_PROGRAM_UNDER_TEST']!,
      '--endpoints',
      Object.values(site.members).join(),
      'status',
    ];
    const isTold = async (): Promise<boolean> => {
      const { stdout } = await endOf(new ServerProcess(cleanup, [process.execPath, ...status]));
      return stdout.includes(`Cluster UUID ${history.slice(0, 8)} is the restored one`);
    };
    await until('status to name the restored history', isTold);
    await site.start(2);
    await site.untilConverged([1, 2]);
  });

  it('of two surviving servers that were restored separately, one exits instead of joining the other', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const site = await threeWithData(cleanup, quickExit());
    await site.kill();
    await site.wipe([3]);
    const reports = [await site.restore(1, site.path(1)), await site.restore(2, site.path(2))];
    const [one, two] = await Promise.all([site.start(1), site.start(2), site.start(3, EXISTING)]);
    const loser = await Promise.race([one.failed.then(() => one), two.failed.then(() => two)]);
    const end = await loser.failed;
    expect(end.exitCode).toBe(2);
    for (const { history } of reports) expect(end.message).toContain(history.slice(0, 8));
    await site.untilConverged([loser === one ? 2 : 1, 3]);
    expect(await site.list()).toEqual(['/kept']);
  });

  it('a restored cluster may have more members, which wait for the restored server', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const alone = await Site.of(cleanup, 1);
    await alone.serve([1]);
    await alone.create('/kept');
    await alone.kill();
    const site = await Site.of(cleanup, 5);
    await Promise.all([1, 3, 4, 5].map((id) => site.start(id, EXISTING)));
    await site.logged(/initialClusterState is "existing", so it is waiting/);
    const { warnings } = await site.restore(2, alone.path(1));
    expect(warnings).toEqual([expect.stringContaining('The members were 1, and are 1, 2, 3, 4, 5 now')]);
    expect(site.log.events('serving')).toEqual([]);
    await site.start(2);
    await site.untilConverged([1, 2, 3, 4, 5]);
    expect(await site.list()).toEqual(['/kept']);
  });

  it('a restore is aborted if an old server starts during its wait', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await threeWithData(cleanup);
    await site.kill();
    const onProgress = (step: string): void => void (step.startsWith('Waiting') && site.start(2));
    await expect(site.restore(1, site.path(1), { wait: true, onProgress })).rejects.toThrow(
      /server 2 at .* is still running/,
    );
    await site.serve([1]);
    expect(await site.create('/old')).toBeLessThan(65_536n << 32n);
  });
});
