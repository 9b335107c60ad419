import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, withLock, type Client } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { pasteTokens, Project, readPage } from './follow-page.ts';

/** Replaces the page's `sleep 10`: makes the servers reload the policy now. */
async function reloadPolicy(project: Project): Promise<void> {
  await using cluster = await project.openCluster();
  for (const { pid } of await cluster.status()) process.kill(pid!, 'SIGHUP');
  for (const endpoint of cluster.endpoints) {
    const credentials = { tokenFile: join(project.directory, 'deploy.token') };
    await using client = createClient({ endpoints: [endpoint], tls: cluster.tls, credentials });
    await until('the new policy', async () => (await client.cluster.whoami()).caller === 'deploy', 30_000);
  }
}

/** Checks the cluster that the section on staging and production leaves running. */
async function expectSeparateEnvironments(project: Project): Promise<void> {
  await using cluster = await project.openCluster();
  const connect = (caller: string, chroot?: string) =>
    createClient({
      endpoints: cluster.endpoints,
      tls: { caFile: join(project.directory, '.zkl/tls/ca.pem') },
      credentials: { tokenFile: join(project.directory, `${caller}.token`) },
      timeoutMs: PATIENCE_MS,
      chroot,
    });
  await using production = connect('production', '/production');
  await using staging = connect('staging', '/staging');
  await using withoutChroot = connect('staging');
  const expectCode = (call: Promise<unknown>, code: string) => expect(call).rejects.toMatchObject({ code });
  const tryLock = (client: Client) => withLock(client, '/lock', () => 'held', { ifAvailable: true });

  // One path is two znodes, and two locks.
  await production.create('/limit', '500');
  await production.set('/limit', '600');
  expect((await staging.get('/limit')).text()).toBe('5');
  expect(await withLock(production, '/lock', () => tryLock(staging))).toBe('held');

  await expectCode(withoutChroot.get('/production/limit'), 'NO_AUTH');
  await expectCode(withoutChroot.create('/production/new'), 'NO_AUTH');
  await expectCode(withoutChroot.create('/elsewhere'), 'NO_AUTH');
  await expectCode(withoutChroot.setQuota('/staging', { countHard: 1_000_000 }), 'NO_AUTH');
  await expectCode(withoutChroot.deleteRecursive('/staging'), 'NO_AUTH');

  // The change history is shared, and a quota does not limit how often a value is replaced.
  const megabyte = new Uint8Array(1_000_000);
  const history = 'zkl history /limit --token-file production.token --endpoints "${ZKL_ENDPOINTS/staging/production}"';
  expect(await project.run(history)).toMatch(/\b500\b/);
  for (let write = 0; write < 80; write++) await staging.set('/limit', megabyte);
  expect(await project.run(history)).not.toMatch(/\b500\b/);

  await staging.delete('/limit');
  for (let value = 0; value < 10; value++) await staging.create(`/large-${value}`, megabyte);
  await expectCode(staging.create('/too-large', megabyte), 'QUOTA_EXCEEDED');
  const creates = await Promise.allSettled(Array.from({ length: 10_000 }, (_, at) => staging.create(`/empty-${at}`)));
  expect(creates.at(-1)).toMatchObject({ reason: { code: 'QUOTA_EXCEEDED' } });
  await expectCode(
    withLock(staging, '/other/lock', () => 'held'),
    'QUOTA_EXCEEDED',
  );

  await production.create('/large', megabyte);
  expect(await tryLock(production)).toBe('held');
}

test('every command in docs/security.md does what the page says', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await project.linkPackages();
  const printed = await project.follow(await readPage('docs/security.md'), {
    edit: pasteTokens,
    replaceLine: (line) => (line === 'sleep 10' ? reloadPolicy(project) : undefined),
  });
  expect(printed).toContain('billing holds the lock');
  await expectSeparateEnvironments(project);
});

test('a token file is private and never replaced, and its token is not printed', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  const text = await project.run('npx zkl auth token 007 --out own.token');
  const file = join(project.directory, 'own.token');
  const token = await readFile(file, 'utf8');
  expect(text).toContain('"007": { token:');
  expect(text).not.toContain(token.trim());
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect(await project.start('npx zkl auth token other --out own.token').exited).toBe(1);
  expect(await readFile(file, 'utf8')).toBe(token);
});
