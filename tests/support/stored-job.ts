import type { Client } from '@zkl/client-sdk';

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
