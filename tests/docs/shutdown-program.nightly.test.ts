/** Runs the worker of docs/shutdown.md as a real process, and sends it real signals. */
import { withLock } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';

const FETCH = `const fetch = () => {
  console.log('fetching');
  return new Promise((resolve) => setTimeout(resolve, 100, { ok: true }));
};`;

test('the program exits cleanly on either signal, while it holds its lock or waits for it', async () => {
  await using cleanup = new Cleanup();
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  const { text } = blocksOf(await readPage('docs/shutdown.md')).find((block) => block.text.includes('SIGTERM'))!;
  await project.save('worker.mjs', `${FETCH}\n${text}`);
  const start = () => project.start(`ZKL_ENDPOINTS=${cluster.endpoints.join()} exec node worker.mjs`);
  const client = cluster.client();

  const holder = start();
  await holder.printed('fetching');
  const waiter = start();
  await until('the waiter', async () => (await client.exists('/locks/mail'))?.numChildren === 2);
  waiter.kill('SIGINT');
  expect(await waiter.exited, waiter.output()).toBe(0);
  holder.kill('SIGTERM');
  expect(await holder.exited, holder.output()).toBe(0);

  expect([waiter.output(), holder.output()]).toEqual([
    expect.stringContaining('CLIENT_CLOSED'),
    expect.stringContaining('LOCK_LOST'),
  ]);
  expect(await withLock(client, '/locks/mail', () => 'free', { ifAvailable: true })).toBe('free');
});
