import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ChangingCluster } from '../members/changing-cluster.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import type { Cluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { newAuthority } from '../tls/support.ts';
import { POLICY, tokenOf } from './support.ts';

const NO_POLICY = { auth: {} };

async function startWithPolicy(cleanup: Cleanup, text: string) {
  const policyFile = join(await temporaryDirectory(cleanup), 'policy.yaml');
  await writeFile(policyFile, text);
  const changing = await ChangingCluster.start(cleanup, 3, { auth: { policyFile } });
  return { changing, cluster: changing.cluster, policyFile };
}

/** The HTTP status of a call without credentials. */
async function callAsAnyone(cluster: Cluster, id: number, method: string, body: object): Promise<number> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${cluster.url(id)}/zkl.v1.${method}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  await response.arrayBuffer();
  return response.status;
}

async function expectClosed(cluster: Cluster, id: number): Promise<void> {
  const calls = {
    'ZnodeService/Get': { path: '/', read: { consistency: 'CONSISTENCY_LOCAL' } },
    'ZnodeService/Create': { path: '/by-anyone' },
    'ClusterService/RemoveMembers': { serverIds: [1] },
    'ClusterService/TransferLeadership': {},
    'ClusterService/ListMembers': {},
    'InspectService/Overview': {},
  };
  for (const [method, body] of Object.entries(calls))
    expect([method, await callAsAnyone(cluster, id, method, body)]).toEqual([method, 503]);
  expect(cluster.server(id).status().notServing).toContain('auth.policyFile');
}

test('a cluster that enforces a policy admits no server without it, and such a member serves nobody', async () => {
  await using cleanup = new Cleanup();
  const { changing, cluster, policyFile } = await startWithPolicy(cleanup, POLICY);
  await expect(changing.run(4, NO_POLICY)).rejects.toThrow(/requires a policy.*auth\.policyFile/);
  await writeFile(`${policyFile}.test`, `enforce: false\n${POLICY}`);
  await expect(changing.run(4, { auth: { policyFile: `${policyFile}.test` } })).rejects.toThrow(/requires a policy/);

  // Two of three make the same mistake. They still vote, so the third serves.
  for (const id of [2, 3]) await changing.run(id, NO_POLICY);
  for (const id of [2, 3]) await expectClosed(cluster, id);
  await until(() => cluster.leaderId === 1);
  await cluster.client({ credentials: { token: tokenOf('ops') } }).create('/by-ops');

  await cluster.kill();
  await changing.run(3, NO_POLICY);
  await expectClosed(cluster, 3);
});

test('a policy can be turned off and on through enforce: false, and a server left without it stops serving', async () => {
  await using cleanup = new Cleanup();
  const { changing, cluster, policyFile } = await startWithPolicy(cleanup, POLICY);
  const reload = async (text: string): Promise<void> => {
    await writeFile(policyFile, text);
    await cluster.reload();
  };
  await reload(`enforce: false\n${POLICY}`);
  for (const id of cluster.ids) await (await changing.run(id, NO_POLICY)).ready;
  expect(await callAsAnyone(cluster, 3, 'ZnodeService/Create', { path: '/open' })).toBe(200);
  for (const id of [1, 2]) await (await changing.run(id)).ready;
  expect(cluster.log.events('unprotected')).toEqual([]);

  await reload(POLICY);
  await cluster.log.untilLoggedBy('unprotected', 3);
  await expectClosed(cluster, 3);
  await reload(`enforce: false\n${POLICY}`);
  await until(() => cluster.server(3).status().serving);
});

test('a cluster that requires TLS admits no server without it, and such a member serves nobody', async () => {
  await using cleanup = new Cleanup();
  const files = await (await newAuthority(cleanup)).server();
  const changing = await ChangingCluster.start(cleanup, 3, { tls: { mode: 'required', peers: 'off', ...files } });
  const { cluster } = changing;
  await expect(changing.run(4, { tls: {} })).rejects.toThrow(/requires TLS.*tls\.mode/);
  await changing.run(3, { tls: {} });
  expect(await callAsAnyone(cluster, 3, 'ZnodeService/Create', { path: '/in-clear-text' })).toBe(503);
  await (
    await changing.run(3, { tls: { mode: 'optional', peers: 'off', ...files } })
  ).ready;
});
