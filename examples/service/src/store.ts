// The service's SQL. Each function is one statement, and therefore atomic.
import { pool } from './database.ts';
import { NoAccountError, StaleTokenError } from './errors.ts';

/** A deposit or a withdrawal, in cents, with the balance after it. */
export interface Entry {
  readonly amount: number;
  readonly accepted: boolean;
  readonly balance: number;
}

export async function openAccount(account: string): Promise<void> {
  await pool.query(
    'INSERT INTO accounts (id) VALUES ($1) ON CONFLICT DO NOTHING',
    [account],
  );
}

export async function readBalance(account: string): Promise<number> {
  const { rows } = await pool.query<{ balance: string }>(
    'SELECT balance FROM accounts WHERE id = $1',
    [account],
  );
  if (!rows[0]) throw new NoAccountError(account);
  return Number(rows[0].balance);
}

/**
 * Reads the balance, and stores the fencing token. From then on, no earlier
 * holder of the lock can change the balance that was read.
 */
export async function fenceAndReadBalance(
  account: string,
  token: bigint,
): Promise<number> {
  const { rows } = await pool.query<{ balance: string }>(
    `UPDATE accounts SET token = GREATEST(token, $2) WHERE id = $1
     RETURNING balance`,
    [account, String(token)],
  );
  if (!rows[0]) throw new NoAccountError(account);
  return Number(rows[0].balance);
}

/** Writes the entry and the balance, unless a later holder has read it. */
export async function writeEntry(
  account: string,
  token: bigint,
  key: string,
  entry: Entry,
): Promise<void> {
  const { rows } = await pool.query(
    `WITH fenced AS (
       UPDATE accounts SET balance = $6 WHERE id = $1 AND token = $2
       RETURNING id
     )
     INSERT INTO entries (account, key, amount, accepted, balance)
     SELECT id, $3, $4, $5, $6 FROM fenced
     RETURNING key`,
    [account, String(token), key, entry.amount, entry.accepted, entry.balance],
  );
  if (rows.length === 0) throw new StaleTokenError(account, token);
}

export async function findEntry(
  account: string,
  key: string,
): Promise<Entry | undefined> {
  const { rows } = await pool.query<Entry>(
    `SELECT amount, accepted, balance::float8 FROM entries
     WHERE account = $1 AND key = $2`,
    [account, key],
  );
  return rows[0];
}

export async function accountsWithoutEntry(key: string): Promise<string[]> {
  const { rows } = await pool.query<{ id: string }>(
    `SELECT id FROM accounts
     WHERE NOT EXISTS (SELECT FROM entries WHERE account = id AND key = $1)
     ORDER BY id`,
    [key],
  );
  return rows.map((row) => row.id);
}
