import { withLock, type Client, type Held } from '@zkl/client-sdk';
import {
  fenceAndReadBalance,
  findEntry,
  writeEntry,
  type Entry,
} from './store.ts';

export interface Posting {
  readonly account: string;
  /** The idempotency key: a repeat returns the first result. */
  readonly key: string;
  readonly amount: number;
  readonly overdraft: number;
}

/** Changes a balance under the account's lock, at most once for each key. */
export function postEntry(
  client: Client,
  { account, key, amount, overdraft }: Posting,
  wait: { timeoutMs: number } | { signal: AbortSignal },
): Promise<Entry> {
  // This short function ignores its signal, so a shutdown lets it finish.
  async function post({ token }: Held): Promise<Entry> {
    const before = await fenceAndReadBalance(account, token);
    const earlier = await findEntry(account, key);
    if (earlier) return earlier;

    const accepted = amount >= 0 || before + amount >= -overdraft;
    const balance = accepted ? before + amount : before;
    const entry = { amount, accepted, balance };
    // A refusal is stored too. Otherwise a delayed copy of the request could
    // succeed after the caller received an error for it.
    await writeEntry(account, token, key, entry);
    return entry;
  }

  return withLock(client, `/accounts/locks/${account}`, post, wait);
}
