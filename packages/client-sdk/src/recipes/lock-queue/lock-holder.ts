import type { CallOptions } from '../../base/api/call-options.ts';
import { checkArguments, checkCallOptions, checkClient } from '../../base/options/call-arguments.ts';
import { requirePath } from '../../base/options/path.ts';
import type { Client } from '../../client/api/client.ts';
import { decodeText } from '../../engine/codec/znode-data.ts';
import { requireTimeout } from '../../engine/shared/resolve-options.ts';
import { diagnosticsOf } from '../internal/internals-of.ts';
import { readFront, type Front } from './queue-front.ts';

/** The largest page that a server returns. */
const PAGE_SIZE_MAX = 10_000;

/** The holder of a lock. */
export interface LockHolder {
  /** The holder's `data` option, decoded as UTF-8. Empty if it has none. */
  readonly data: string;
  /** The holder's fencing token. */
  readonly token: bigint;
}

/**
 * Reads who holds the lock at a path: `withLock`, a `Lock`, a write lock, a lease or a leader. The
 * lock of a partition is at `<path>/partitions/<name>`. The call needs no session, and only the
 * grant `read`.
 *
 * Guarantees: the result held the lock at some moment during the call, so it is never a waiter or
 * a holder that had released before the call. If readers share the lock, it is the oldest reader.
 *
 * Not guaranteed: that the holder is alive or still at work. It is reported until it has released
 * the lock or its session has expired, so it must check its own `signal` when a request reaches it.
 *
 * @returns Undefined if the lock is free, and for the path of a `Semaphore`.
 * @throws {@link ZklError} the common errors. An outage never looks like a free lock.
 *
 * @example
 * ```ts
 * import { createClient, lockHolder } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const leader = await lockHolder(client, '/workers/leader');
 * console.log(leader === undefined ? 'no leader' : `the leader is at ${leader.data}`);
 * ```
 */
export async function lockHolder(
  client: Pick<Client, 'listChildren'>,
  path: string,
  options: CallOptions = {},
): Promise<LockHolder | undefined> {
  checkClient('lockHolder', client, 'listChildren');
  checkArguments('lockHolder(client, path, options)', options, arguments[3]);
  requirePath(path);
  checkCallOptions('lockHolder', options, []);
  const deadlineMs =
    performance.now() + requireTimeout('timeoutMs', options.timeoutMs, diagnosticsOf(client).timeoutMs);
  const read = (pageSize?: number): Promise<Front> => {
    const timeoutMs = Math.max(1, Math.ceil(deadlineMs - performance.now()));
    return readFront(client, path, { signal: options.signal, timeoutMs, pageSize, withData: true });
  };
  let front = await read();
  // The queue can change between two pages, so that the oldest entry seen has never been first. It
  // has if two listings agree: no entry joins ahead of it, and those ahead were gone by then. A
  // queue that moves too fast for that is listed in one large page.
  for (let pageSize: number | undefined; !front.isOnePage; pageSize = PAGE_SIZE_MAX) {
    const earlier = front;
    front = await read(pageSize);
    if (front.first?.stat.czxid === earlier.first?.stat.czxid) break;
  }
  const { first } = front;
  return first && { data: decodeText(first.data ?? null), token: first.stat.czxid };
}
