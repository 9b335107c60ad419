import { pool } from './database.ts';

/**
 * Concurrent CREATE TABLE IF NOT EXISTS can fail, so this needs a lock. It is
 * in Postgres, because a change of the schema cannot check a fencing token.
 * All of it is one statement, so a frozen instance cannot keep the lock.
 */
export async function createTables(): Promise<void> {
  await pool.query(`
    DO $$ BEGIN
      PERFORM pg_advisory_xact_lock(1);
      CREATE TABLE IF NOT EXISTS accounts (
        id text PRIMARY KEY,
        balance bigint NOT NULL DEFAULT 0,
        token bigint NOT NULL DEFAULT 0
      );
      CREATE TABLE IF NOT EXISTS entries (
        account text REFERENCES accounts,
        key text,
        amount integer NOT NULL,
        accepted boolean NOT NULL,
        balance bigint NOT NULL,
        PRIMARY KEY (account, key)
      );
    END $$`);
}
