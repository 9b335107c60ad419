// Runs the programs and commands of the quick start, and of the page for each job.
import { createClient, type Client } from '@zkl/client-sdk';
import { drainOf } from '@zkl/client-sdk/internal';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { startCluster } from '../support/cluster.js';
import { openDatabase, postgresBin, type Database } from '../support/postgres.js';
import { PATIENCE_MS, until } from '../support/until.js';
import { fileOf } from '../simulation/load-program.js';
import { Project, readPage } from './follow-page.js';

test('the quick start does what it says', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await project.linkPackages();
  const replaceLine = (line: string) => (line.startsWith('npm install') ? Promise.resolve() : undefined);
  expect(await project.follow(await readPage('docs/quick-start.md'), { replaceLine })).toContain('migrating');
});

test.each(['locks', 'leader', 'scheduled-jobs', 'live-configuration', 'service-discovery', 'partitions'])(
  'the programs of docs/%s.md do what the page says',
  async (name) => {
    await using cleanup = new Cleanup();
    const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
    await project.linkPackages();
    await project.run(`export ZKL_ENDPOINTS=${cluster.endpoints.join(',')}`);
    expect(await project.follow(await readPage(`docs/${name}.md`))).not.toBe('');
  },
);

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
