import { expect, test } from 'vitest';
import { failure } from '../sdk/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { Cluster } from '../support/cluster.ts';
import { PeerLinks } from '../support/peer-links.ts';
import { until } from '../support/until.ts';
import { Site } from './support.ts';

/** The message with which a server refuses a local read. Throws if the server serves the read. */
async function refusalOf(cluster: Cluster, id: number): Promise<string> {
  await using client = cluster.client({ endpoints: [cluster.members[id]!], discover: false, timeoutMs: 300 });
  // On a busy machine a read may time out before it has any response.
  return await until(`a refusal by server ${id}`, async () => {
    const { code, message } = await failure(client.get('/', { consistency: 'local' }));
    return code !== 'TIMEOUT' && message;
  });
}

/**
 * Servers 2 and 3 serve beside the restored server 1, which only server 2 reaches. It serves if it
 * `isAlone` in its member list, and otherwise waits for the other two.
 */
async function restoreBesideMajority(cleanup: Cleanup, { copy = false, isAlone = false }) {
  const site = await Site.of(cleanup, 3, { peerSecret: 'the secret of all servers' });
  const members = isAlone ? { 1: site.members[1]! } : site.members;
  const links = new PeerLinks(site);
  await links.start(site.ids);
  await site.untilUp();
  const file = await site.backup();
  await site.wipe([1]);
  links.cut([1], [2, 3]);
  // The restore refuses to run while it reaches an old server.
  await site.stop();
  await site.restore(1, file, { copy, members });
  await links.start([2, 3]);
  await site.untilUp();
  await links.start([1], { members });
  links.heal();
  links.cut([1], [3]);
  return { site, links };
}

test('servers from before a restore stop serving for good when one of them meets the restored cluster', async () => {
  await using cleanup = new Cleanup();
  const { site, links } = await restoreBesideMajority(cleanup, { isAlone: true });
  await site.log.untilLoggedBy('superseded', 2, 3);
  await until(() => site.leaderId !== 2 && site.leaderId !== 3);
  expect(site.log.messages('superseded')).toContainEqual(expect.stringMatching(/^server 3 .* server 2 at /));
  expect(await refusalOf(site, 3)).toContain('a restore');

  await site.stop();
  site.log.clear();
  await links.start([2, 3]);
  await site.log.untilMessage('peer_dial_failed', 'a restore has replaced its cluster');
  expect(site.log.events('superseded')).toHaveLength(2);
  expect(site.running.map((server) => server.status().role)).toEqual(['looking', 'looking']);
  expect(await refusalOf(site, 2)).toContain('a restore');
});

test('a restore that has never served yields to the original cluster, also after a restart', async () => {
  await using cleanup = new Cleanup();
  const { site, links } = await restoreBesideMajority(cleanup, {});
  await site.log.untilLoggedBy('restore_abandoned', 1);
  await site.log.untilMessage('peer_dial_failed', 'To keep all writes, stop server 1');
  await site.create('/later');
  expect(site.log.events('superseded')).toEqual([]);

  await site.stop();
  site.log.clear();
  await links.start([1]);
  await site.log.untilMessage('restore_abandoned', 'the data directory shows');

  await site.wipe([1]);
  links.heal();
  await links.start(site.ids, { initialClusterState: 'existing' });
  await site.untilUp();
  expect(await site.list()).toContain('/later');
});

test('a cluster that is restored with --copy does not stop the original cluster', async () => {
  await using cleanup = new Cleanup();
  const { site } = await restoreBesideMajority(cleanup, { copy: true });
  await until(() => site.log.events('peer_dial_failed', 2).some((line) => line['code'] === 'OTHER_HISTORY'));
  await site.client({ endpoints: [site.members[2]!], discover: false }).create('/still-serving');
  await site.log.untilMessage('peer_dial_failed', 'server 1 holds a copy');
  expect(site.log.events('superseded')).toEqual([]);
});

test('a server on the directory of another cluster gives clients neither its data nor its UUID', async () => {
  await using cluster = await Cluster.start(3);
  await cluster.client().create('/config', 'staging');
  await cluster.untilConverged();
  await cluster.kill();
  await cluster.wipe([1, 2]);
  await cluster.serve([1, 2], { initialClusterState: 'always' });
  await cluster.client({ endpoints: [cluster.members[1]!] }).create('/config', 'production');
  await cluster.start(3);

  expect(await refusalOf(cluster, 3)).toContain('cluster UUID');
  const mirrors = await Promise.all(Array.from({ length: 12 }, () => cluster.client().mirror('/config')));
  expect(new Set(mirrors.map((mirror) => mirror.get('/config')?.text()))).toEqual(new Set(['production']));
});
