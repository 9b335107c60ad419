import type { Client } from '../client/api/client.js';
import { badArguments, flag, show } from '../base/options/validate.js';
import { deferred } from './internal/deferred.js';
import { holdIfFree, lostError, untilFirst } from './lock-queue/contender.js';
import { isInsideLock, refuseNestedLock } from './lock-queue/self-wait.js';
import type { AcquireOptions, Holding, SessionHolding } from './internal/holding.js';
import { diagnosticsOf, drainOf } from './internal/internals-of.js';
import { limitOf } from './internal/until-aborted.js';
import { refreshFor, SessionUse } from './internal/shared-session.js';
import { checkArguments, checkCallOptions, checkClient } from '../base/options/call-arguments.js';
import { requirePath } from '../base/options/path.js';
import { Work, type Outcome } from '../engine/work/work.js';
import { makeError, type ZklError } from '../base/api/zkl-error.js';

export type { AcquireOptions } from './internal/holding.js';
export { lockHolder, type LockHolder } from './lock-queue/lock-holder.js';

/** Options of {@link withLock}. */
export interface WithLockOptions extends AcquireOptions {
  /**
   * The timeout of the lock's session, in milliseconds. Raise it for a function that blocks the
   * event loop; a killed holder then keeps the lock for longer. Default: that of the client.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * Frees the lock within milliseconds if this process is killed, instead of after the session
   * timeout. For the trade-off see the session option `endsWithConnection`. Default: false.
   */
  readonly endsWithConnection?: boolean | undefined;
  /** What `lockHolder` and `zkl locks` show of this holder, such as its address. Default: none. */
  readonly data?: string | undefined;
}

/** Options of a {@link withLock} call that may skip the function. */
export interface TryLockOptions extends WithLockOptions {
  /**
   * If the lock is held, resolves with undefined instead of waiting, and does not call the
   * function. `timeoutMs` then defaults to that of the client, so an outage is an error and never
   * looks like a lock that is held.
   */
  readonly ifAvailable: boolean;
}

/** The argument of the function that runs under the lock. */
export type Held = Pick<Holding, 'signal' | 'token'>;

/** Like the plain call, but with `ifAvailable` the result is undefined if the lock is held. */
export function withLock<T>(
  client: Pick<Client, 'session'>,
  path: string,
  fn: (held: Held) => T | Promise<T>,
  options: TryLockOptions,
): Promise<T | undefined>;
/**
 * Acquires a lock, calls a function, and releases the lock.
 *
 * Guarantees: the same as for `Lock`. The lock is released by the time the call settles. A waiter
 * whose session expires during an outage rejoins at the end of the queue. The function is called at
 * most once.
 *
 * Not guaranteed: that the function stops when the lock is lost. It receives a signal that reports
 * the loss, and the fencing token. All calls on one client share a session, so they all lose their
 * locks if that session expires. If that is not acceptable, use `Lock` with a dedicated session.
 *
 * @param path - The path of the lock. A `Lock` with the same path is the same lock.
 * @param fn - Receives the fencing `token`, and a `signal` that is aborted if the lock is lost or
 *   the client is closing. Return only when the work is done; to stop early, throw.
 * @param options - `signal` and `timeoutMs` limit the wait for the lock, not the function.
 * @returns The result of the function.
 * @throws {@link ZklError} `LOCK_LOST` after the function has finished, if the lock was lost
 *   meanwhile, or if a shutdown may have stopped the function early. Its `cause` is the
 *   function's error, or else the reason. While the lock is held, the function's own errors are
 *   thrown as they are. If the wait is aborted: the signal's reason, or a `DOMException` named
 *   `TimeoutError`, which has a `cause` if the cluster was unavailable. In Node.js,
 *   `BAD_ARGUMENTS` if the call has no `timeoutMs` and is made inside a function that holds the
 *   same lock through the same client: the lock is not re-entrant.
 *
 * @example
 * ```ts
 * import { createClient, withLock } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * async function run({ signal, token }: { signal: AbortSignal; token: bigint }) {
 *   // The receiver refuses a token that is lower than one it has seen.
 *   const request = { method: 'POST', headers: { token: String(token) }, signal };
 *   const response = await fetch('https://example.org/report', request);
 *   if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * }
 * await withLock(client, '/locks/report', run, { timeoutMs: 30_000 });
 * ```
 */
export function withLock<T>(
  client: Pick<Client, 'session'>,
  path: string,
  fn: (held: Held) => T | Promise<T>,
  options?: WithLockOptions,
): Promise<T>;
/** Runs a function while holding a lock. */
export async function withLock<T>(
  client: Pick<Client, 'session'>,
  path: string,
  fn: (held: Held) => T | Promise<T>,
  options: Partial<TryLockOptions> = {},
): Promise<T | undefined> {
  checkClient('withLock', client, 'session');
  checkArguments('withLock(client, path, fn, options)', options, arguments[4]);
  requirePath(path);
  checkCallOptions('withLock', options, ['endsWithConnection', 'ifAvailable', 'sessionTimeoutMs', 'data']);
  if (typeof fn !== 'function')
    throw badArguments(`Invalid callback: ${show(fn)}`, 'Pass a function after the path of the lock', path);
  const ifAvailable = flag('ifAvailable', options.ifAvailable, false);
  const { data } = options;
  if (data !== undefined && typeof data !== 'string')
    throw badArguments(`Invalid data: ${show(data)}`, 'Pass a string', path);
  // A read of the queue would race with the release.
  if (ifAvailable && isInsideLock(client, path)) return undefined;
  if (!ifAvailable && options.timeoutMs === undefined) refuseNestedLock(client, path);
  const requestMs = diagnosticsOf(client).timeoutMs;
  const { signal, timeoutMs = ifAvailable ? requestMs : undefined } = options;
  const use = new SessionUse(client, options);
  try {
    const held = await acquire(use, path, data, ifAvailable, { signal, timeoutMs });
    if (held === undefined) return undefined;
    const blocks = (via: object, at: string): boolean => via === client && at === path && held.ended === undefined;
    const work = new Work(drainOf(use.session!), { name: `The function of withLock for ${path}`, path, blocks }, held);
    let value: T;
    try {
      value = await work.run(async () => {
        const outcome = await work.call(() => fn(work.argument({ token: held.token })));
        // After the task, a closing client closes the session, which would look like a lost lock.
        if (outcome.kind !== 'succeeded') throw errorOf(outcome, path, held, work);
        return outcome.value;
      });
    } catch (error) {
      return await releaseAndThrow(held, work, error);
    }
    await held.releaseAfter(work);
    return value;
  } finally {
    use.leave();
  }
}

type Unsuccessful = Exclude<Outcome<unknown>, { kind: 'succeeded' }>;

function errorOf(outcome: Unsuccessful, path: string, held: SessionHolding, work: Work): unknown {
  const cause = outcome.kind === 'interrupted' ? outcome.reason : outcome.error;
  if (held.ended !== undefined) return lostError(path, cause);
  return outcome.kind === 'failed' ? cause : interruptedError(path, cause, work.isNestedInShutdown(outcome.reason));
}

/**
 * If the release fails too, `await using` throws both errors. Only a failure uses that statement,
 * because its compiled form would add hundreds of bytes to every held lock.
 */
async function releaseAndThrow(held: SessionHolding, work: Work, error: unknown): Promise<never> {
  await using _ = deferred(() => held.releaseAfter(work));
  throw error;
}

async function acquire(
  use: SessionUse,
  path: string,
  data: string | undefined,
  ifAvailable: boolean,
  options: AcquireOptions,
): Promise<SessionHolding | undefined> {
  using limit = limitOf('withLock', path, options, use);
  const { signal } = limit;
  const terms = { call: 'withLock', folder: path, prefix: 'lock-', data, holder: 'function' } as const;
  return await use.retry(signal, async (session) => {
    const held = ifAvailable
      ? await holdIfFree(session, terms, signal)
      : (await untilFirst(session, terms, { signal })).hold();
    const refreshing = held && refreshFor(held, session, signal);
    if (refreshing !== undefined) await refreshing;
    return held;
  });
}

/**
 * Programs retry after `LOCK_LOST`. A closing client refuses that retry, except inside another
 * function, where it would repeat the work again and again. There the code is `CLIENT_CLOSED`.
 */
function interruptedError(path: string, cause: unknown, isFinal: boolean): ZklError {
  return makeError({
    code: isFinal ? 'CLIENT_CLOSED' : 'LOCK_LOST',
    message: `The function of the lock ${path} was asked to stop, so its work may be incomplete`,
    outcome: 'rejected',
    path,
    hint: 'The lock was released: check how much of the work was done',
    cause,
  });
}
