// Tests how the other servers of a cluster react to a restored one.
import { describe, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { Site } from './support.ts';

const ALL = [1, 2, 3];
const EXISTING = { initialClusterState: 'existing' } as const;

describe.concurrent('a restored cluster', () => {
  it('a cluster that lost two of three servers is restored from the third', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 3);
    await site.serve(ALL);
    await site.create('/kept');
    await site.untilConverged(ALL);
    const client = site.client();
    await client.create('/last');
    await site.untilConverged(ALL);
    // Start a new epoch without server 3, so that the survivor knows nothing of it.
    await site.kill();
    await site.serve([1, 2]);
    const lost = await client.create('/lost');
    await site.wipe([1, 2]);

    const members = Object.entries(site.members).map((member) => member.join('='));
    const flags = ['--server-id', '3', '--data-folder', site.path(3), '--members', members.join(',')];
    const { code, stdout } = await endOf(zklServer(cleanup, 'restore', site.path(3), '--no-wait', ...flags));
    expect(code).toBe(0);
    expect(stdout).toContain('later writes may have been acknowledged, and are kept');
    expect(stdout).toContain(`There was no response from server 1 at ${site.members[1]}, server 2`);
    expect(stdout).toContain('Start servers 1, 2 with --initial-cluster-state existing');
    await site.serve(ALL, EXISTING);
    expect((await client.create('/new')).stat.czxid).toBeGreaterThan(lost.stat.czxid);
    await site.kill([3]);
    expect(await site.list()).toEqual(['/kept', '/last', '/new']);
  });
});
