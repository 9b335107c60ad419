/**
 * Holds a lock while a function runs. The caller does not have to manage a session.
 *
 * Guarantees: the same as for `lock`. The lock is released by the time the call settles. A waiter
 * whose session expires during an outage rejoins at the end of the queue. The function is called at
 * most once.
 *
 * Not guaranteed: that the function stops when the lock is lost. It receives a signal that reports
 * the loss, and the fencing token. All calls on one client share a session, so they all lose their
 * locks if that session expires. If that is not acceptable, use `Lock` with a dedicated session.
 */
import type { Client } from '../client/api/client.js';
import { badArguments, flag, show } from '../base/options/validate.js';
import type { Session } from '../client/api/session.js';
import { lostError, untilFirst, type Contender } from './internal/contender.js';
import { insideLock, isInsideLock } from './internal/enclosing-locks.js';
import type { AcquireOptions, Holding } from './internal/holding.js';
import { isPassing, openPatiently, pause } from './internal/lasting.js';
import { limitOf, untilAborted } from './internal/until-aborted.js';

export type { AcquireOptions } from './internal/holding.js';

/** Options of {@link withLock}. */
export interface WithLockOptions extends AcquireOptions {
  /**
   * Frees the lock within milliseconds if this process is killed, instead of after the session
   * timeout of ten seconds. For the trade-off see the session option `endsWithConnection`. Default:
   * false.
   */
  readonly endsWithConnection?: boolean | undefined;
}

/** The argument of the function that runs under the lock. */
export type Held = Pick<Holding, 'signal' | 'token'>;

/**
 * How long the shared session stays open after its last use, in milliseconds. The process cannot
 * exit during this time.
 */
const IDLE_MS = 1_000;

/**
 * The session that all `withLock` calls on one client share. It is opened for the first call, and
 * closed shortly after the last.
 */
class SharedSession {
  readonly #client: Pick<Client, 'session'>;
  readonly #endsWithConnection: boolean;
  #session: Promise<Session> | undefined;
  #users = 0;
  #idle: ReturnType<typeof setTimeout> | undefined;

  constructor(client: Pick<Client, 'session'>, endsWithConnection: boolean) {
    this.#client = client;
    this.#endsWithConnection = endsWithConnection;
  }

  /** Registers a user of the session. Returns a function that unregisters it. */
  join(): () => void {
    this.#users += 1;
    clearTimeout(this.#idle);
    return () => {
      this.#users -= 1;
      if (this.#users === 0) this.#idle = setTimeout(() => this.#close(), IDLE_MS);
    };
  }

  /** Returns the current session, or opens a new one if it has ended. */
  async open(): Promise<Session> {
    const present = this.#session;
    const session = await present?.catch(() => undefined);
    if (session?.signal.aborted === false) return session;
    // If several callers find that the session has ended, only the first opens a new one.
    if (this.#session === present) {
      this.#session = openPatiently(this.#client, { endsWithConnection: this.#endsWithConnection });
    }
    return this.#session!;
  }

  #close(): void {
    const session = this.#session;
    this.#session = undefined;
    session?.then((open) => open.close()).catch(() => undefined);
  }
}

/** The shared sessions by client: index 0 without `endsWithConnection`, and index 1 with it. */
const sessions = [false, true].map(() => new WeakMap<Pick<Client, 'session'>, SharedSession>());

function sharedSessionOf(client: Pick<Client, 'session'>, endsWithConnection: boolean): SharedSession {
  const known = sessions[Number(endsWithConnection)]!;
  const shared = known.get(client) ?? new SharedSession(client, endsWithConnection);
  known.set(client, shared);
  return shared;
}

/**
 * Acquires a lock, calls a function, and releases the lock.
 *
 * @param path - The path of the lock. A `Lock` with the same path is the same lock.
 * @param fn - Receives the fencing `token`, and a `signal` that is aborted if the lock is lost.
 * @param options - `signal` and `timeoutMs` limit the wait for the lock, not the function.
 * @returns The result of the function.
 * @throws {@link ZklError} `LOCK_LOST` after the function has finished, if the lock was lost
 *   meanwhile; its `cause` is the function's error, or else the reason for the loss. Otherwise any
 *   error of the function. If the wait is aborted: the signal's reason, or a `DOMException` named
 *   `TimeoutError`. In Node.js, `BAD_ARGUMENTS` if the call has no `timeoutMs` and is made inside a
 *   function that holds the same lock through the same client: the lock is not re-entrant.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { withLock } from '@zkl/client-sdk/recipes/with-lock';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const run = ({ signal }: { signal: AbortSignal }) => fetch('https://example.org/', { signal });
 * await withLock(client, '/locks/report', run, { timeoutMs: 30_000 });
 * ```
 */
export async function withLock<T>(
  client: Pick<Client, 'session'>,
  path: string,
  fn: (held: Held) => T | Promise<T>,
  { endsWithConnection, ...options }: WithLockOptions = {},
): Promise<T> {
  if (typeof fn !== 'function')
    throw badArguments(`Invalid callback: ${show(fn)}`, 'Pass a function after the path of the lock', path);
  if (options.timeoutMs === undefined && isInsideLock(client, path))
    throw badArguments(
      `withLock was called for ${path} inside a function that holds this lock, and would wait for itself`,
      'Call the inner function directly, or pass timeoutMs if the outer function does not await this call',
      path,
    );
  const shared = sharedSessionOf(client, flag('endsWithConnection', endsWithConnection, false));
  const leave = shared.join();
  try {
    const place = await acquire(shared, path, options);
    await using held = place.hold();
    return await insideLock({ client, path, held }, () => run(path, fn, held));
  } finally {
    leave();
  }
}

async function acquire(shared: SharedSession, path: string, options: AcquireOptions): Promise<Contender> {
  using limit = limitOf('withLock', path, options);
  const { signal } = limit;
  for (;;) {
    const session = await untilAborted(shared.open(), signal);
    try {
      return await untilFirst(session, { folder: path, prefix: 'lock-' }, { signal });
    } catch (error) {
      if (signal.aborted) throw error;
      if (session.signal.aborted) continue;
      if (!isPassing(error)) throw error;
      await pause(signal);
    }
  }
}

async function run<T>(path: string, fn: (held: Held) => T | Promise<T>, held: Held): Promise<T> {
  let result: T;
  try {
    result = await fn(held);
  } catch (error) {
    throw held.signal.aborted ? lostError(path, error) : error;
  }
  if (held.signal.aborted) throw lostError(path, held.signal.reason);
  return result;
}
