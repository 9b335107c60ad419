import { createClient as connect } from '@connectrpc/connect';
import { createClient, Lock } from '@zkl/client-sdk';
import { ZnodeService } from '@zkl/protocol';
import { LEVEL_MAX } from '@zkl/wire';
import { ERROR, requests } from '@zkl/zookeeper/testing';
import { afterEach, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import type { TestServerOptions } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { startWithPolicy } from '../zookeeper/guarded.ts';
import { POLICY, startGuarded, tokenOf, WAYS } from './support.ts';

const cleanup = new Cleanup();
afterEach(() => cleanup[Symbol.asyncDispose]());

const QUOTA = { countHard: 3 };
const REFUSED = {
  code: 'NO_AUTH',
  outcome: 'rejected',
  message: expect.stringContaining('quota needs admin') as unknown,
};

const clientOf = (endpoint: string, name: string, chroot = '/') =>
  cleanup.use(createClient({ endpoints: [endpoint], credentials: { token: tokenOf(name) }, chroot }));

/** The caller `app` may write in /top/app, which has a quota and the child `a`. */
async function startLimited(options: TestServerOptions = {}) {
  const site = await startGuarded(cleanup, options);
  const admin = clientOf(site.baseUrl, 'ops');
  const level = options.dependencies?.levelMax ?? LEVEL_MAX;
  await until('the feature level', async () => (await admin.cluster.level()).level === level);
  await admin.setQuota('/top/app', QUOTA);
  return { ...site, admin, tenant: clientOf(site.baseUrl, 'app', '/top/app') };
}

it('a tenant can empty its subtree, but only an administrator can delete it with its quota', async () => {
  const { admin, tenant, baseUrl } = await startLimited();
  await expect(tenant.deleteRecursive('/')).rejects.toMatchObject({ ...REFUSED, path: '/' });
  await expect(clientOf(baseUrl, 'writer').deleteRecursive('/top')).rejects.toMatchObject(REFUSED);
  await tenant.delete('/a');
  const { mzxid } = (await tenant.get('/')).stat;
  await expect(tenant.delete('/')).rejects.toMatchObject(REFUSED);
  await expect(tenant.delete('/', { mzxid })).rejects.toMatchObject(REFUSED);
  await expect(tenant.transaction().delete('/').create('/').commit()).rejects.toMatchObject(REFUSED);
  for (const path of ['/x', '/y']) await tenant.create(path);
  await expect(tenant.create('/z')).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
  expect(await admin.deleteRecursive('/top')).toMatchObject({ deleted: 5 });
});

it.each(WAYS)('a tenant cannot delete its quota over %s', async (way) => {
  const { admin, as } = await startLimited();
  const znodes = connect(ZnodeService, as('app', way));
  const path = '/top/app';
  await expect(znodes.deleteRecursive({ path })).rejects.toThrow(/NO_AUTH.*quota needs admin/);
  await znodes.delete({ path: '/top/app/a' });
  await expect(znodes.delete({ path })).rejects.toThrow(/NO_AUTH.*quota needs admin/);
  expect(await znodes.transact({ then: [{ kind: { case: 'delete', value: { path } } }] })).toMatchObject({
    committed: false,
  });
  expect((await admin.quota(path)).quota).toMatchObject(QUOTA);
  await connect(ZnodeService, as('ops', way)).delete({ path });
});

it("a tenant cannot delete its quota over ZooKeeper's protocol", async () => {
  const site = await startWithPolicy(cleanup);
  const admin = clientOf(site.address, 'ops');
  const { client } = await site.as('app');
  await client.call(requests.create('/app'));
  await admin.setQuota('/app', QUOTA);
  expect((await client.send(requests.delete('/app'))).error).toBe(ERROR.noAuth);
  const results = await client.call(requests.multi(requests.delete('/app'), requests.create('/app')));
  expect(results[0]).toMatchObject({ error: ERROR.noAuth });
  await client.call(requests.create('/app/a'));
  await client.call(requests.delete('/app/a'));
  await (await site.as('ops')).client.call(requests.delete('/app'));
});

it("cleanup removes no quota: not of a tenant's container, a lock's path, or a TTL or ephemeral znode", async () => {
  const { admin, tenant, ops } = await startLimited({ timing: { emptyContainerMs: 0 } });
  await admin.setQuota('/top/app', null);
  const session = await tenant.session();
  for (const path of ['/kept', '/reaped']) {
    await tenant.create(path, null, { mode: 'container' });
    await tenant.create(`${path}/a`);
  }
  const held = await new Lock(session, '/lock').acquire();
  for (const name of ['kept', 'lock']) await admin.setQuota(`/top/app/${name}`, QUOTA);
  await held.release();
  for (const path of ['/kept/a', '/reaped/a']) await tenant.delete(path);
  await until('the cleanup', async () => (await tenant.exists('/reaped')) === undefined);
  for (const path of ['/kept', '/lock']) expect((await tenant.quota(path)).quota).toMatchObject(QUOTA);

  await tenant.create('/ttl', null, { mode: 'ttl', ttlMs: 600_000 });
  await session.create('/own', null, { mode: 'ephemeral' });
  for (const path of ['/top/app/ttl', '/top/app/own']) {
    await expect(admin.setQuota(path, QUOTA)).rejects.toThrow(/BAD_ARGUMENTS.*ephemeral or has a TTL/);
    await expect(ops.setQuota({ path, quota: {} })).rejects.toThrow(/BAD_ARGUMENTS.*ephemeral or TTL/);
  }
});

it('a policy that is not enforced lets a tenant delete its quota', async () => {
  const { tenant, setPolicy } = await startLimited();
  await setPolicy(`enforce: false\n${POLICY}`);
  expect(await tenant.deleteRecursive('/')).toMatchObject({ deleted: 2 });
});

it('below feature level 8, quotas are set and deleted as in a cluster that can roll back', async () => {
  const { tenant } = await startLimited({ dependencies: { levelMax: 7 } });
  expect(await tenant.deleteRecursive('/')).toMatchObject({ deleted: 2 });
});
