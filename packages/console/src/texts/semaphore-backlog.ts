import type { LockInfo } from '@zkl/client-sdk/inspect';

/** How full a semaphore is, if its waiters report that: `20 of 20, about 300 waiting`. */
export function describeBacklog({ holderCount, limit, waitingCalls }: LockInfo): string | undefined {
  if (limit === undefined) return undefined;
  return `${holderCount} of ${limit}${limit === 0 ? ' (paused)' : ''}, about ${waitingCalls} waiting`;
}
