/** Asks the holders and waiters of a lock to stop: see `entry-cancellation.ts`. */
import type { CallOptions } from '../../base/api/call-options.ts';
import type { ChangeEvent } from '../../base/api/watch.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';
import { checkArguments, checkCallOptions, checkClient } from '../../base/options/call-arguments.ts';
import { requirePath } from '../../base/options/path.ts';
import { badArguments, describeValue, flag } from '../../base/options/validate.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import type { Calls } from '../../client/api/calls.ts';
import { requireTimeout } from '../../engine/shared/resolve-options.ts';
import { diagnosticsOf } from '../internal/internals-of.ts';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.ts';
import { failAs } from '../internal/reword-error.ts';
import { listContenders, type Entry } from './queue-front.ts';

type Via = Parameters<typeof cancelLock>[0];

/** Locks and read-write locks of the SDK. Other recipes may depend on an entry's version. */
const CANCELLABLE_PREFIXES: readonly string[] = ['lock-', 'read-', 'write-'];

/** The most requests that are on their way at a time. */
const BATCH_SIZE_MAX = 256;

/** Options of {@link cancelLock}. */
export interface CancelLockOptions extends CallOptions {
  /** Does nothing unless the holder has this fencing token, and so never cancels a later one. */
  readonly token?: bigint | undefined;
  /** Also cancels the calls that wait for the lock, without a confirmation. Default: false. */
  readonly waiters?: boolean | undefined;
}

/** The result of {@link cancelLock}. */
export interface CancelLockResult {
  /**
   * - `cancelled`: the holder has confirmed that its signal is aborted. It may still be at work.
   * - `released`: the holder has released or lost the lock without confirming the request.
   * - `notHeld`: no lock at the path has a holder, or one with that token. Nothing was written.
   * - `unconfirmed`: a holder has not confirmed the request within `timeoutMs`, or cannot be asked.
   */
  readonly outcome: 'cancelled' | 'released' | 'notHeld' | 'unconfirmed';
}

/**
 * Asks the holder of a lock to stop, in whichever process it runs, and waits for its confirmation.
 * It reaches `withLock`, `zkl lock`, and the handles of `Lock`, `MultiLock` and `ReadWriteLock`,
 * including all readers. Their signal is aborted with `CANCELLED`, and they keep the lock until
 * they release it. The call needs no session, and the grants `read` and `write`.
 *
 * Not guaranteed: that the holder obeys its signal. Leases, leaders, partitions, permits, jobs,
 * `runOnce`, ZooKeeper clients and clients of 0.14 never confirm. A holder that is merely cut off
 * or blocked still finds the request later.
 *
 * @param options - `timeoutMs` limits each request, and the wait for the confirmation.
 * @throws {@link ZklError} the common errors. The request may be stored then: repeat with `token`.
 *
 * @example
 * ```ts
 * import { cancelLock, createClient } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const { outcome } = await cancelLock(client, '/locks/report');
 * if (outcome === 'unconfirmed') console.log('the report may still be running');
 * ```
 */
export async function cancelLock(
  client: Pick<Calls, 'children' | 'transaction' | 'watch'>,
  path: string,
  options: CancelLockOptions = {},
): Promise<CancelLockResult> {
  checkClient('cancelLock', client, 'children');
  checkArguments('cancelLock(client, path, options)', options, arguments[3]);
  requirePath(path);
  checkCallOptions('cancelLock', options, ['token', 'waiters']);
  const { token, signal } = options;
  if (token !== undefined && typeof token !== 'bigint')
    throw badArguments(`Invalid token: ${describeValue(token)}`, 'Pass a bigint', path);
  const withWaiters = flag('waiters', options.waiters, false);
  const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, diagnosticsOf(client).timeoutMs);
  const call = { ...IGNORED_BY_HANDOVERS, signal, timeoutMs };

  const entries = await listContenders(client, path, { ...call, withData: true });
  const firstWriter = entries.findIndex(({ prefix }) => prefix !== 'read-');
  const holderCount = firstWriter < 0 ? entries.length : Math.max(1, firstWriter);
  const holders = entries.slice(0, holderCount).filter(({ stat }) => stat.czxid === (token ?? stat.czxid));
  if (holders.length === 0) return { outcome: 'notHeld' };
  const asked = withWaiters ? [...holders, ...entries.slice(holderCount)] : holders;
  const requests = await request(client, asked, call).catch(failAs('cancelLock'));
  if (!holders.every(isCancellable)) return { outcome: 'unconfirmed' };
  const pending = new Set(holders.map(({ path }) => path).filter((entry) => requests.has(entry)));
  if (pending.size === 0) return { outcome: 'released' };
  const from = [...pending].map((entry) => requests.get(entry)!).reduce((a, b) => (a < b ? a : b));
  return { outcome: await awaitConfirmations(client, path, pending, from, call) };
}

/** Cancels the entries that were created before a zxid. After an abort it starts no more writes. */
export async function cancelEarlier(via: Via, path: string, before: bigint, signal?: AbortSignal): Promise<void> {
  const entries = await listContenders(via, path, { ...RECIPE_CALL_OPTIONS, withData: true });
  const earlier = entries.filter(({ stat }) => stat.czxid < before && stat.mzxid === stat.czxid);
  await request(via, earlier, RECIPE_CALL_OPTIONS, signal).catch(failAs('withLock'));
}

function isCancellable({ prefix }: Entry): boolean {
  return CANCELLABLE_PREFIXES.includes(prefix);
}

/**
 * Writes the requests from the end of the queue, so that a release starts no waiter that has none
 * yet. The first batches are small, because in a burst of preempting calls most callers are soon
 * cancelled themselves, and would otherwise each write to all entries.
 *
 * @returns The zxid of the request for each entry that still exists.
 */
async function request(
  via: Via,
  entries: readonly Entry[],
  options: CallOptions,
  stop?: AbortSignal,
): Promise<Map<string, bigint>> {
  const requests = new Map<string, bigint>();
  const write = async ({ path, stat: { czxid }, data = null }: Entry): Promise<void> => {
    const steps = via.transaction().when(path, { czxid }).when(path, { value: data });
    const { zxid, results } = await steps.set(path, data).otherwise().exists(path).commit(options);
    const [result] = results;
    if (result?.kind !== 'existed' || result.stat?.czxid === czxid) requests.set(path, zxid);
  };
  const left = entries.filter(isCancellable).reverse();
  for (let size = 2; left.length > 0 && stop?.aborted !== true; size = Math.min(2 * size, BATCH_SIZE_MAX))
    await Promise.all(left.splice(0, size).map(write));
  return requests;
}

/** @param pending - The paths of the holders' entries, which all existed at the zxid `from`. */
async function awaitConfirmations(
  via: Via,
  path: string,
  pending: Set<string>,
  from: bigint,
  { signal, timeoutMs }: CallOptions,
): Promise<CancelLockResult['outcome']> {
  using limit = joinSignals([signal], timeoutMs);
  const options = { ...IGNORED_BY_HANDOVERS, scope: 'children', types: ['set', 'deleted'], from } as const;
  let outcome: CancelLockResult['outcome'] = 'released';
  let previous: ChangeEvent | undefined;
  for await (const event of via.watch(path, { ...options, signal: limit.signal })) {
    if (event.type === 'reset' || !pending.has(event.path)) continue;
    const isConfirmation = event.type === 'set' && event.zxid === previous?.zxid && event.path === previous.path;
    previous = event;
    if (isConfirmation) outcome = 'cancelled';
    if (isConfirmation || event.type === 'deleted') pending.delete(event.path);
    if (pending.size === 0) return outcome;
  }
  signal?.throwIfAborted();
  return 'unconfirmed';
}
