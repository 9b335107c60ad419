// Tests server failures while the empty servers of a restored cluster receive their data.
import { setTimeout as delay } from 'node:timers/promises';
import type { CreateServerOptions, ZklServer } from '@zkl/server';
import { describe, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { Site } from './support.ts';

const EXISTING = { initialClusterState: 'existing' } as const;
/** Enough time to connect and elect. On a busy machine, the test may miss a wrong leader. */
const ELECTION_MS = 4_000;

/**
 * Three stopped servers, of which server 1 is restored with `/kept` and `megabytes` of children.
 */
async function restoredSite(cleanup: Cleanup, megabytes = 0): Promise<Site> {
  const [alone, site] = [await Site.of(cleanup, 1), await Site.of(cleanup, 3)];
  await alone.serve([1]);
  await using client = alone.client();
  await client.create('/kept');
  for (let at = 0; at < megabytes; at++) await client.create(`/kept/${at}`, new Uint8Array(1_000_000));
  await alone.kill();
  await site.restore(1, alone.path(1));
  return site;
}

/** Starts server 3, and kills it after it has received the snapshot, before it adopts an epoch. */
function killWithSnapshot(site: Site): Promise<void> {
  return new Promise((resolve, reject) => {
    const logger = site.log.on('snapshot_received', () => resolve(site.kill([3])));
    site.start(3, { ...EXISTING, logger }).catch(reject);
  });
}

// The tests with large transfers run one at a time. All servers share one thread, and on a busy
// machine concurrent transfers would take longer than the tests wait for them.
describe('the first transfer of restored data', () => {
  it('servers whose transfer of restored data is interrupted do not start an empty cluster', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await restoredSite(cleanup, 24);
    const others = await Promise.all([2, 3].map((id) => site.start(id, EXISTING)));
    const slow: CreateServerOptions = { limits: { snapshotBytesPerSecond: 4 * 1024 * 1024 } };
    await site.start(1, slow);
    const isReceiving = (server: ZklServer): boolean => server.status().history.id !== undefined;
    await until('both transfers', () => others.every(isReceiving));
    await site.kill([1]);
    await delay(ELECTION_MS);
    // On a busy machine a snapshot transfer may have finished before the kill, which is fine.
    expect(others.map((server) => server.status()).filter(({ caughtUp, znodes }) => caughtUp && znodes === 1)).toEqual(
      [],
    );
    await site.kill();
    await site.serve([1, 2, 3], EXISTING);
    expect(await site.list()).toEqual(['/kept']);
  });

  it.for([1, 3])('an interrupted transfer of restored data resumes when server %i is back', async (id, { expect }) => {
    await using cleanup = new Cleanup();
    const site = await restoredSite(cleanup, 12);
    await site.start(1, { limits: { snapshotBytesPerSecond: 4 * 1024 * 1024 } });
    const receiver = await site.start(3, EXISTING);
    await until('the transfer', () => receiver.status().history.id !== undefined);
    await site.kill([id]);
    await site.start(2, EXISTING);
    await site.start(id, EXISTING);
    await site.untilConverged([1, 2, 3]);
    expect(await site.list()).toEqual(['/kept']);
  });

  it.concurrent.for(['before', 'after'])(
    'a server with a lost disk does not elect one that stopped %s the promotion',
    async (when, { expect }) => {
      await using cleanup = new Cleanup();
      const site = await restoredSite(cleanup);
      await (when === 'after' ? site.serve([1, 2], EXISTING) : site.start(1));
      await killWithSnapshot(site);
      if (when === 'before') await site.serve([2], EXISTING);
      await site.create('/written');
      await site.kill();
      await site.wipe([2]);
      const [empty] = await Promise.all([site.start(2, EXISTING), site.start(3, EXISTING)]);
      await delay(ELECTION_MS);
      expect(empty.status()).toMatchObject({ epoch: 0, standing: 'fresh' });
      // Server 3 never had a vote, so the majority is lost.
      await site.wipe([2, 3]);
      await site.restore(1, site.path(1));
      await site.serve([1, 2, 3], EXISTING);
      expect(await site.list()).toEqual(['/kept', '/written']);
    },
  );
});
