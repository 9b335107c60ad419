import { withLock, type Client } from '@zkl/client-sdk';
import { pool } from './database.js';

/** It takes a lock, because concurrent CREATE TABLE IF NOT EXISTS can fail. */
export function createTables(client: Client): Promise<void> {
  return withLock(client, '/accounts/migration', async () => {
    await pool.query(`
      CREATE TABLE IF NOT EXISTS accounts (
        id text PRIMARY KEY,
        balance bigint NOT NULL DEFAULT 0,
        token bigint NOT NULL DEFAULT 0
      )`);
    await pool.query(`
      CREATE TABLE IF NOT EXISTS entries (
        account text REFERENCES accounts,
        key text,
        amount integer NOT NULL,
        accepted boolean NOT NULL,
        balance bigint NOT NULL,
        PRIMARY KEY (account, key)
      )`);
  });
}
