import type { Client, ScheduledRun } from '@zkl/client-sdk';
import { postEntry } from './post-entry.ts';
import { accountsWithoutEntry } from './store.ts';

/**
 * After a crash or a deploy, another instance repeats the run with the same
 * `scheduledAt`. It derives the same key, so it charges only the accounts that
 * the interrupted run did not.
 */
export async function chargeFees(
  client: Client,
  fee: number,
  { scheduledAt, signal }: ScheduledRun,
): Promise<void> {
  if (fee === 0) return;
  const key = `fee:${scheduledAt.toISOString()}`;
  for (const account of await accountsWithoutEntry(key)) {
    const posting = { account, key, amount: -fee, overdraft: Infinity };
    // This rejects once the signal is aborted, which ends the run.
    await postEntry(client, posting, { signal });
  }
}
