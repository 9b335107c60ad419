import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { until } from '../support/until.js';
import { pasteTokens, Project, readPage } from './follow-page.js';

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

test('every command in docs/security.md does what the page says', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await project.linkPackages();
  const printed = await project.follow(await readPage('docs/security.md'), {
    edit: pasteTokens,
    replaceLine: (line) => (line === 'sleep 10' ? reloadPolicy(project) : undefined),
  });
  expect(printed).toContain('billing holds the lock');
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
