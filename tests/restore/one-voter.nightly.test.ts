// A restored cluster starts with one voter, and serves once the other members are promoted.
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { readStoppedFolder } from '@zkl/log-store';
import { describe, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { Site } from './support.ts';

const EXISTING = { initialClusterState: 'existing' } as const;
const TESTDATA = join(import.meta.dirname, '../../packages/server/testdata');

async function lastListOf(site: Site, id: number) {
  return (await readStoppedFolder(site.path(id))).memberLists.at(-1)?.list;
}

describe.concurrent('a restore of several members', () => {
  it('a restored cluster rejects clients until it has a majority, and survives a lost disk meanwhile', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 4, { clusterId: 'orders', ...EXISTING });
    const first = await site.restore(1, join(TESTDATA, 'backups/format-1'));
    expect(first.level).toBe(3);
    expect(first.warnings).toContainEqual(expect.stringContaining('The feature level rose from 1 to 3'));
    expect(await lastListOf(site, 1)).toMatchObject({ voters: [[1]], members: { length: 4 } });

    const startTwo = async (): Promise<void> => {
      const servers = [await site.start(1), await site.start(2)];
      await until('server 2 to have the data', () => servers.every((server) => server.status().standing === 'voter'));
      for (const server of servers) expect(server.status().serving).toBe(false);
    };
    await startTwo();
    expect(site.log.messages('waits_for_restored')[0]).toContain('server 1 has restored data');
    expect(site.log.events('begins_nothing')).toEqual([]);

    // No client has seen the first restore, so a second one replaces the same cluster UUID.
    await site.kill();
    await site.wipe([2]);
    expect((await site.restore(1, site.path(1))).parentHistory).toBe(first.parentHistory);
    await startTwo();
    await site.wipe([2]);
    await site.kill();
    expect(site.log.events('serving')).toEqual([]);

    await site.serve([1, 2, 3, 4]);
    await site.kill([1]);
    expect(await site.list()).toContain('/config');
    await site.kill();
    expect((await lastListOf(site, 2))?.voters).toEqual([[1, 2, 3, 4]]);
  });

  it('a data directory that release 0.2 restored does not serve until it is restored again', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 3, { clusterId: 'orders', ...EXISTING });
    await cp(join(TESTDATA, 'restored-by-0.2'), site.path(1), { recursive: true });
    const [old] = [await site.start(1), await site.start(2), await site.start(3)];
    await site.log.untilLoggedBy('peer_refused', 2, 3);
    await expect(site.client().get('/config', { timeoutMs: 500 })).rejects.toThrow();
    expect(old.status().notServing).toMatch(/restored by release 0\.2.*zkl-server restore/);

    await site.kill();
    const { warnings, parentHistory } = await site.restore(1, site.path(1));
    expect(warnings).toContainEqual(expect.stringContaining('was restored by release 0.2, and has never served'));
    expect(parentHistory).toBe('8d900dc40d0586888a1b59761a009da1');
    await site.serve([1, 2, 3]);
    expect((await site.client().get('/config')).data).toEqual(new TextEncoder().encode('followed'));
  });
});
