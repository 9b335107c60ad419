import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startProcessCluster, type ProcessCluster } from '@zkl/cli/cluster';
import { createClient, type Client } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { zklServer } from '../support/server-process.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { Clients } from '../upgrade/clients.ts';
import { untilMembers } from './member-list.ts';

const WRITES_PER_SECOND = 200;
const POLICY = `callers:
  ops: { certificate: "zkl:ops" }
grants:
  - { to: ops, path: /, allow: [admin] }
cluster:
  - { to: ops, allow: [operate] }
`;

/** Starts a server that has no id, as on a new machine, and waits until it serves. */
async function joinThrough(cleanup: Cleanup, cluster: ProcessCluster, member: string): Promise<void> {
  const at = (file: string): string => join(cluster.folder, file);
  const flags = Object.entries({
    join: member,
    advertise: `127.0.0.1:${await freePort()}`,
    'cluster-id': cluster.clusterId,
    'data-folder': await temporaryDirectory(cleanup),
    'peer-secret-file': at('tls/peer.secret'),
    'auth-policy-file': at('policy.yaml'),
    'tls-mode': 'required',
    'tls-peers': 'required',
    'tls-ca-file': at('tls/ca.pem'),
    'tls-cert-file': at('tls/server-1.pem'),
    'tls-key-file': at('tls/server-1.key'),
  });
  await zklServer(cleanup, ...flags.flatMap(([name, value]) => [`--${name}`, value])).event('serving');
}

test('clients that know only the first address see no error while the cluster is resized and all servers are replaced', async () => {
  await using cleanup = new Cleanup();
  const folder = await temporaryDirectory(cleanup);
  await writeFile(join(folder, 'policy.yaml'), POLICY);
  const cluster = cleanup.use(await startProcessCluster({ folder, size: 1, tls: true, policy: true }));
  const { endpoints, tls } = cluster;
  let made = 0;
  // Every other client works as in a browser, without streams.
  const open = (options?: object | string): Client =>
    createClient({ endpoints, tls, timeoutMs: PATIENCE_MS, stream: made++ % 2 === 0, ...(options as object) });
  const operator = cleanup.use(open());
  const idle = [cleanup.use(open()), cleanup.use(open())];
  const sessions = await Promise.all(idle.map((client) => client.session({ timeoutMs: 15_000 })));
  const locks = await Promise.all(sessions.map((session, at) => new Lock(session, `/idle-${at}`).acquire()));
  const clients = await Clients.start({ createClient: open, Lock }, endpoints, { count: 3, rate: WRITES_PER_SECOND });
  cleanup.add(() => clients.close());

  for (const size of [3, 5, 3, 5]) {
    const { memberList } = await cluster.resize(size);
    expect(memberList).toMatchObject({ failuresTolerated: (size - 1) / 2, members: { length: size } });
  }
  for (const { id, address } of cluster.members) {
    await joinThrough(cleanup, cluster, address);
    await untilMembers(operator, 5, 1);
    await operator.cluster.removeMembers([id]);
    await cluster.kill(id);
    await untilMembers(operator, 5);
  }

  const { members } = await untilMembers(operator, 5);
  expect(members.map(({ serverId }) => serverId)).toEqual([6, 7, 8, 9, 10]);
  const gap = `the longest time without a write was ${Math.round(clients.takeLongestGapMs())} ms`;
  const report = await clients.finish();
  expect(report, gap).toMatchObject({ faults: [], resets: 0 });
  expect(report.writes).toBeGreaterThan(WRITES_PER_SECOND);
  for (const [at, client] of idle.entries())
    expect((await client.listChildren(`/idle-${at}`)).children).toHaveLength(1);
  expect(locks.map(({ signal }) => signal.aborted)).toEqual([false, false]);
  const anonymous = createClient({ endpoints: [members[0]!.address], tls: { caFile: tls!.caFile } });
  await expect(cleanup.use(anonymous).cluster.removeMembers([6])).rejects.toMatchObject({ outcome: 'rejected' });
}, 600_000);
