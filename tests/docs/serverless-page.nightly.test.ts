// Runs the handler of docs/locks.md in a process that freezes, as a serverless host makes it.
import { lockHolder, withLock } from '@zkl/client-sdk';
import { describe, expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';

const page = await readPage('docs/locks.md');
const LOCK = '/locks/orders/7';

/** Serves two requests. It freezes at the point that its argument names, or not by itself. */
const HOST = `
  import { writeSync } from 'node:fs';
  import { handler } from './handler.mts';
  const print = (line) => writeSync(1, line + '\\n');
  const freeze = () => (print('frozen'), process.kill(process.pid, 'SIGSTOP'));
  let freezeAt = process.argv[2];
  globalThis.fetch = async (_url, { headers }) => {
    if (headers['idempotency-key'] !== 'ship-7') throw new Error('a repeat would ship the order again');
    print('shipping');
    if (freezeAt === 'holding') freeze();
    return { ok: true, status: 200 };
  };
  const request = () => handler({ order: 7 }).catch((error) => (error.name === 'ZklError' ? error.code : error.name));
  print('first: ' + (await request()));
  if (freezeAt === 'between') freeze();
  freezeAt = undefined;
  print('second: ' + (await request()));`;

async function setUp(cleanup: Cleanup, sessionTimeoutMs: number) {
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  await project.save('handler.mts', blocksOf(page).find(({ text }) => text.startsWith('// handler.mts\n'))!.text);
  await project.save('host.mjs', HOST);
  await project.run(`export ZKL_ENDPOINTS='zkl://${cluster.endpoints.join()}/?sessionTimeoutMs=${sessionTimeoutMs}'`);
  const start = (freezeAt = '') => project.start(`node host.mjs ${freezeAt}`);
  async function thaw(host: ReturnType<typeof start>): Promise<string[]> {
    // The host prints that it is frozen just before it stops, so one signal could come too early.
    await until('the second request', () => (host.kill('SIGCONT'), host.output().includes('second:')));
    expect(await host.exited, host.output()).toBe(0);
    return host.output().match(/^(?:shipping|first: \w+|second: \w+)$/gm)!;
  }
  return { project, client: cluster.client(), start, thaw };
}

describe('a function that freezes', { tags: 'signals' }, () => {
  test('between requests takes the lock again, although its session has expired', async () => {
    await using cleanup = new Cleanup();
    const { project, start, thaw } = await setUp(cleanup, 4_000);
    const host = start('between');
    await host.printed('frozen');
    await until('the session to expire', async () => !/\b0x[\da-f]+\b/.test(await project.run('zkl sessions')));
    expect(await thaw(host)).toEqual(['shipping', 'first: 200', 'shipping', 'second: 200']);
  });

  test.each([
    ['that held the lock', false, 'first: 200'],
    ['whose wait timed out', true, 'first: TimeoutError'],
  ])('right after a request %s blocks nobody', async (_, isHeld, result) => {
    await using cleanup = new Cleanup();
    const { client, start } = await setUp(cleanup, 120_000);
    const serve = () => start('between').printed(`${result}\nfrozen`);
    await (isHeld ? withLock(client, LOCK, serve) : serve());
    // This gives up long before the frozen session expires.
    expect(await withLock(client, LOCK, () => 'held', { timeoutMs: 30_000 })).toBe('held');
  });

  test('while it holds the lock loses it with its session, and reports that', async () => {
    await using cleanup = new Cleanup();
    const { client, start, thaw } = await setUp(cleanup, 4_000);
    const host = start('holding');
    await host.printed('frozen');
    await withLock(client, LOCK, () => undefined);
    expect(await thaw(host)).toEqual(['shipping', 'first: LOCK_LOST', 'shipping', 'second: 200']);
  });

  test('while it waits gets its turn, until its session expires', async () => {
    await using cleanup = new Cleanup();
    const { client, start, thaw } = await setUp(cleanup, 10_000);
    const host = await withLock(client, LOCK, async () => {
      const waiter = start();
      await until('a waiter', async () => (await client.listChildren(LOCK)).children.length === 2);
      waiter.kill('SIGSTOP');
      return waiter;
    });
    expect(await lockHolder(client, LOCK)).toBeDefined();
    await withLock(client, LOCK, () => undefined);
    expect(await thaw(host)).toEqual(['first: TimeoutError', 'shipping', 'second: 200']);
  });
});
