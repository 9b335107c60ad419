import assert from 'node:assert/strict';
import type { PGlite } from '@electric-sql/pglite';
import type { Result } from '../caller/call-service.ts';
import type { Entry } from '../src/store.ts';

/** The final response that a customer got to a request. */
export interface Answer extends Result {
  readonly account: string;
  readonly key: string;
}

type Row = Entry & { readonly key: string };

/** Compares the database with what the customers and the schedule were told. */
export async function checkLedger(
  db: PGlite,
  answers: Answer[],
  feeTimes: Date[],
): Promise<void> {
  const accounts = await db.query<{ id: string; balance: number }>(
    'SELECT id, balance FROM accounts ORDER BY id',
  );
  for (const { id, balance } of accounts.rows) {
    const { rows } = await db.query<Row>(
      'SELECT * FROM entries WHERE account = $1',
      [id],
    );
    const accepted = rows.filter((row) => row.accepted);
    const sum = accepted.reduce((total, row) => total + row.amount, 0);
    assert.equal(balance, sum, `an update of ${id}'s balance was lost`);

    const ownAnswers = answers.filter((answer) => answer.account === id);
    checkRequests(rows, ownAnswers);
    checkFees(rows, feeTimes);
  }
}

function checkRequests(rows: Row[], answers: Answer[]): void {
  const requests = rows.filter((row) => row.key.startsWith('request:'));
  assert.equal(requests.length, answers.length, 'not one entry per request');
  for (const { key, status, body } of answers) {
    const row = requests.find((each) => each.key === `request:${key}`);
    assert.ok(row, `request ${key} has no entry`);
    assert.equal(status, row.accepted ? 200 : 422);
    if (!row.accepted) continue;
    assert.deepEqual(body, { balance: row.balance });
    assert.ok(row.amount > 0 || row.balance >= 0, `request ${key} overdrew`);
  }
}

function checkFees(rows: Row[], feeTimes: Date[]): void {
  assert.ok(feeTimes.length > 0, 'no run of the schedule succeeded');
  for (const time of feeTimes) {
    const key = `fee:${time.toISOString()}`;
    const fee = rows.find((row) => row.key === key);
    assert.ok(fee?.accepted, `${key} was not charged`);
  }
}
