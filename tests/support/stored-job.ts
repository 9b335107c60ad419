import type { Client } from '@zkl/client-sdk';
import { until } from './until.ts';

/** A cron expression that is not due while a test runs: the first day of a distant month. */
export const RARELY = `0 3 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`;

/** Stores a job as its last instance would have left it. Its parent must exist. */
export async function storeJob(client: Client, path: string, fields: object = {}): Promise<void> {
  await client
    .transaction()
    .create(path, JSON.stringify({ format: 1, cron: RARELY, timeZone: 'UTC', runs: [], ...fields }))
    .create(`${path}/runners`, 'schedule')
    .create(`${path}/instances`, null)
    .commit();
}

/** Waits for an attempt of a job, and changes its record as if it had been running for `ageMs`. */
export async function backdateAttempt(client: Client, path: string, ageMs: number): Promise<void> {
  const record = await until(async () => {
    const stored = JSON.parse((await client.get(path)).text()) as { readonly current?: object };
    return stored.current !== undefined && stored;
  });
  await client.set(path, JSON.stringify({ ...record, current: { ...record.current, startedAt: Date.now() - ageMs } }));
}
