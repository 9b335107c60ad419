// Runs the programs and commands of the quick start, and of the page for each job.
import { createClient, type Client } from '@zkl/client-sdk';
import { drainOf } from '@zkl/client-sdk/internal';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';
import { freePort } from '../../support/ports.ts';
import { openDatabase, postgresBin, type Database } from '../../support/postgres.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { fileOf } from '../../simulation/load-program.ts';
import { blocksOf, Project, readPage } from './follow-page.ts';

test('the README and then the quick start do what they say, in separate terminals', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await project.linkPackages();
  await project.addProgram('npm', 'true');

  const [program, commands] = blocksOf((await readPage('README.md')).split('## Use it in a service')[1]!);
  const [, serve, run] = commands!.text.split('\n');
  const port = await freePort();
  await project.save('app.mjs', program!.text);
  const server = project.start(`ZKL_PORT=${port} ${serve}`);
  await server.printed('serving');
  expect(await project.run(`ZKL_ENDPOINTS=127.0.0.1:${port} ${run}`)).toContain('leading with');

  const page = await readPage('docs/quick-start.md');
  // The last three shell blocks start a service, change the cluster, and stop it.
  const steps = page.split(/^(?=```sh$)/m);
  const setup = steps.slice(0, -3).join('');
  const [services = '', changes = '', end = ''] = steps.slice(-3);
  // Both pages use one port, so the README's server has to stop first.
  await project.run(`npx zkl cluster start --port-base ${port} # fails: PORT_IN_USE`);
  server.kill('SIGINT');
  await server.exited;
  await project.follow(setup);

  // A script's variables reach no other terminal.
  await project.save('terminal.sh', blocksOf(services)[0]!.text);
  const first = project.start('bash terminal.sh');
  await first.printed('the leader says hello');
  const second = project.start('bash terminal.sh');
  await second.printed('reporting');
  expect(second.output()).not.toContain('the leader says');
  first.kill('SIGINT');
  await second.printed('the leader says hello');

  await project.follow(changes);
  await second.printed('the leader says ahoy');
  await project.follow(end);
});

test.each([
  'locks',
  'leader',
  'scheduled-jobs',
  'live-configuration',
  'service-discovery',
  'partitions',
  'reference/recipes',
])('the programs of docs/%s.md do what the page says', async (name) => {
  await using cleanup = new Cleanup();
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  await project.run(`export ZKL_ENDPOINTS=${cluster.endpoints.join(',')}`);
  expect(await project.follow(await readPage(`docs/${name}.md`))).not.toBe('');
});

test.skipIf(postgresBin === undefined)('the SQL of docs/locks.md refuses a holder that was paused', async () => {
  await using cleanup = new Cleanup();
  const { endpoints } = await startCluster(cleanup, 1);
  const db = await openDatabase(
    cleanup,
    'CREATE TABLE accounts (id int, balance bigint, token bigint NOT NULL DEFAULT 0); INSERT INTO accounts VALUES (1, 100)',
  );
  type Deposit = (client: Client, db: Pick<Database, 'query'>, id: number, amount: number) => Promise<void>;
  const { deposit } = (await import(fileOf('docs/locks.md', '// deposit.ts'))) as { deposit: Deposit };

  /** Starts a deposit, and pauses it between its read and its write. */
  async function startPaused() {
    const client = cleanup.use(createClient({ endpoints, timeoutMs: PATIENCE_MS }));
    let [queries, isPaused] = [0, true];
    const query: Database['query'] = async (...statement) => {
      if ((queries += 1) === 2) await until(() => !isPaused);
      return db.query(...statement);
    };
    const done = deposit(client, { query }, 1, 10);
    await until(() => queries === 2);
    return { client, resume: () => ((isPaused = false), done) };
  }

  const stale = await startPaused();
  // Otherwise `close` would keep the lock for the paused function.
  drainOf(stale.client).abandon();
  await stale.client.close();
  const next = await startPaused();
  await expect(stale.resume()).rejects.toMatchObject({
    code: 'LOCK_LOST',
    cause: { message: 'the lock is lost, and nothing was written' },
  });
  expect((await db.query('SELECT balance FROM accounts')).rows).toEqual([{ balance: '100' }]);
  await next.resume();
  expect((await db.query('SELECT balance FROM accounts')).rows).toEqual([{ balance: '110' }]);
});

test('the TTL lock of docs/recipes.md obeys only its owner, and expires with its changed TTL', async () => {
  await using cleanup = new Cleanup();
  const client = (await startCluster(cleanup, 1)).client();
  type TtlLock = Record<'acquire' | 'extend' | 'release', (ttlMs?: number) => Promise<boolean>>;
  const { ttlLock } = (await import(fileOf('docs/recipes.md', '// ttl-lock.ts'))) as {
    ttlLock: (client: Client, key: string, owner: string) => TtlLock;
  };
  const [a, b] = [ttlLock(client, '../cart/7', 'a'), ttlLock(client, '../cart/7', 'b')];
  const hourMs = 3_600_000;
  expect(await a.acquire(hourMs)).toBe(true);
  expect([await b.acquire(hourMs), await b.extend(1), await b.release()]).toEqual([false, false, false]);
  expect(await a.extend(50)).toBe(true);
  await until('the lock to expire', () => b.acquire(hourMs));
  expect([await a.extend(hourMs), await a.release(), await b.release()]).toEqual([false, false, true]);
  expect([await b.extend(hourMs), await a.acquire(hourMs)]).toEqual([false, true]);
});
