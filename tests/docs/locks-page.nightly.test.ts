// Runs the transactions and migrations of docs/locks.md on PostgreSQL, in processes that freeze.
import { describe, expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { openDatabase, postgresBin } from '../support/postgres.ts';

const page = await readPage('docs/locks.md');
const GUARDS = /`(guards \(.*?)`/.exec(page)![1]!;

/** Stops the process, and returns once the test has resumed it. */
const FREEZE = `
  import { writeSync } from 'node:fs';
  const freeze = () => (writeSync(1, 'frozen\\n'), process.kill(process.pid, 'SIGSTOP'));`;

/** Adds its argument to both accounts. */
const HOLDER = `${FREEZE}
  import { createClient, withLock } from '@zkl/client-sdk';
  import { db } from './db.ts';
  import { storeToken, withGuard } from './guard.ts';
  const [amount, freezeAt] = process.argv.slice(2);
  const client = createClient({ sessionTimeoutMs: freezeAt ? 4_000 : 60_000 });
  await withLock(client, '/locks/accounts', async ({ token }) => {
    if (freezeAt === 'start') freeze();
    await storeToken('/locks/accounts', token);
    const { rows } = await db.query('SELECT max(balance) FROM accounts');
    const update = 'UPDATE accounts SET balance = $1 WHERE id = $2';
    if (freezeAt === 'read') freeze();
    await withGuard('/locks/accounts', token, async (connection) => {
      await connection.query(update, [rows[0].max + Number(amount), 1]);
      if (freezeAt === 'caught') return connection.query('SELECT 1 / 0').catch(() => undefined);
      if (freezeAt === 'idle') freeze();
      if (freezeAt === 'result') await Promise.all([connection.query("SELECT repeat('x', 20000000)"), freeze()]);
      await connection.query(update, [rows[0].max + Number(amount), 2]);
    });
  }).catch((error) => console.log('failed:', error.cause?.message ?? error.message));
  await Promise.all([client.close(), db.end()]);`;

/** Like a tool without a lock, it reads what is applied, and applies the rest in a transaction. */
const MIGRATOR = `${FREEZE}
  import { db } from './db.ts';
  import { migrateAlone } from './migrate-alone.ts';
  const [stopAt] = process.argv.slice(2);
  await migrateAlone(async (connection) => {
    if ((await connection.query('SELECT FROM applied')).rowCount > 0) return console.log('nothing to do');
    if (stopAt === 'rival') {
      console.log('waiting for a rival');
      const rivals = "SELECT FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND query LIKE '%advisory_lock(%'";
      while ((await connection.query(rivals)).rowCount === 0) await connection.query('SELECT pg_sleep(0.05)');
      await connection.query('CREATE INDEX CONCURRENTLY ON accounts (id)');
    }
    await connection.query('BEGIN');
    await connection.query('UPDATE accounts SET balance = balance * 100');
    if (stopAt === 'transaction') freeze();
    await connection.query('INSERT INTO applied VALUES (1); COMMIT');
    console.log('migrated');
  }).catch((error) => console.log('failed:', error.message));
  await db.end();`;

/** Like TypeORM, it migrates on a connection of its own, and leaves that of the lock idle. */
const OWN_CONNECTION = `
  import { db } from './db.ts';
  import { migrateAlone } from './migrate-alone.ts';
  await migrateAlone(async () => {
    if ((await db.query('SELECT FROM applied')).rowCount > 0) return console.log('nothing to do');
    console.log('migrating');
    await db.query(process.argv[2] + '; UPDATE accounts SET balance = balance * 100; INSERT INTO applied VALUES (1)');
  }).catch((error) => console.log('failed:', error.message));
  await db.end();`;

async function setUp(cleanup: Cleanup) {
  const db = await openDatabase(
    cleanup,
    `CREATE TABLE ${GUARDS}; CREATE TABLE applied (id int);
     CREATE TABLE accounts AS SELECT id, 5 AS balance FROM generate_series(1, 2) AS id`,
  );
  const project = await Project.create(cleanup);
  await project.linkPackages();
  await project.save('package.json', '{ "type": "module" }');
  for (const name of ['db.ts', 'guard.ts', 'migrate-alone.ts'])
    await project.save(name, blocksOf(page).find(({ text }) => text.startsWith(`// ${name}\n`))!.text);
  await project.save('holder.ts', HOLDER);
  await project.save('migrator.ts', MIGRATOR);
  await project.save('own-connection.ts', OWN_CONNECTION);
  await project.run(`export PGHOST=${db.options.host}`);
  for (const variable of ['PGPORT=5432', 'PGUSER=postgres', 'PGDATABASE=postgres'])
    await project.run(`export ${variable}`);
  const balances = async () =>
    (await db.query('SELECT balance FROM accounts')).rows.map(({ balance }) => Number(balance));
  return { db, project, balances };
}

describe.skipIf(postgresBin === undefined)('on PostgreSQL', () => {
  test.each([
    ['before it stores its token', 'start', 'failed: the lock is lost'],
    ['after its read', 'read', 'failed: the lock is lost, and nothing was written'],
    ['between two statements of its transaction', 'idle', 'failed:'],
    ['while it receives a large result', 'result', 'failed:'],
  ])('a holder that freezes %s neither blocks the next one nor writes', async (_, freezeAt, failure) => {
    await using cleanup = new Cleanup();
    const { project, balances } = await setUp(cleanup);
    await project.run(`export ZKL_ENDPOINTS=${(await startCluster(cleanup, 1)).endpoints.join()}`);
    const frozen = project.start(`node holder.ts 1 ${freezeAt}`);
    await frozen.printed('frozen');
    expect(await project.run('node holder.ts 10')).toBe('');
    frozen.kill('SIGCONT');
    expect(await frozen.exited, frozen.output()).toBe(0);
    expect(frozen.output()).toContain(failure);
    expect(await balances()).toEqual([15, 15]);
  });

  test('a guarded write fails if Postgres has rolled it back after an error that was caught', async () => {
    await using cleanup = new Cleanup();
    const { project, balances } = await setUp(cleanup);
    await project.run(`export ZKL_ENDPOINTS=${(await startCluster(cleanup, 1)).endpoints.join()}`);
    await project.run('node holder.ts 1 caught # prints: failed: a statement failed');
    expect(await balances()).toEqual([5, 5]);
  });

  test("a long migration on the tool's own connection keeps the lock, whatever the limit on idle sessions", async () => {
    await using cleanup = new Cleanup();
    const { project, balances } = await setUp(cleanup);
    await project.run('export PGOPTIONS=--idle_session_timeout=2000');
    const first = project.start("node own-connection.ts 'SELECT pg_sleep(12)'");
    await first.printed('migrating');
    await project.run('node own-connection.ts SELECT # prints: nothing to do');
    expect([await first.exited, first.output().trim(), await balances()]).toEqual([0, 'migrating', [500, 500]]);
  });

  test('a migrator fails if the connection of its lock was cut', async () => {
    await using cleanup = new Cleanup();
    const { project } = await setUp(cleanup);
    const cut = "SELECT pg_terminate_backend(pid, 60000) FROM pg_locks WHERE locktype = 'advisory'";
    await project.run(`node own-connection.ts "${cut}" # prints: failed:`);
  });

  test('a second migrator waits for the first, also for its concurrent index, and does nothing', async () => {
    await using cleanup = new Cleanup();
    const { project, balances } = await setUp(cleanup);
    const first = project.start('node migrator.ts rival');
    await first.printed('waiting for a rival');
    await project.run('node migrator.ts # prints: nothing to do');
    await first.printed('migrated');
    expect(await balances()).toEqual([500, 500]);
  });

  test('a migrator that freezes in its transaction is replaced', async () => {
    await using cleanup = new Cleanup();
    const { project, balances } = await setUp(cleanup);
    const frozen = project.start('node migrator.ts transaction');
    await frozen.printed('frozen');
    await project.run('node migrator.ts # prints: migrated');
    frozen.kill('SIGCONT');
    expect(await frozen.exited, frozen.output()).toBe(0);
    expect(frozen.output()).toContain('failed:');
    expect(await balances()).toEqual([500, 500]);
  });

  test('instances of examples/service create their tables at the same time', async () => {
    await using cleanup = new Cleanup();
    const db = await openDatabase(cleanup, 'SELECT');
    const statement = /query\(`(.*)`\)/s.exec(await readPage('examples/service/src/tables.ts'))![1]!;
    for (let round = 0; round < 10; round++) {
      await Promise.all(Array.from({ length: 5 }, () => db.query(statement)));
      expect((await db.query("SELECT FROM pg_tables WHERE schemaname = 'public'")).rowCount).toBe(2);
      await db.query('DROP TABLE entries, accounts');
    }
  });
});
