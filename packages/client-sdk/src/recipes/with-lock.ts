/**
 * A lock for the time of a function. It needs no session.
 *
 * Guarantees: those of `lock`. The lock is free again when the call has settled. A waiter whose
 * session ends during an outage joins the queue again, at its end. The function is called once at
 * most.
 *
 * Not guaranteed: that the function stops when the lock is lost. It gets the signal that tells it
 * so, and the token. All calls with one client share one session: when that expires, all of them
 * lose their locks. If that is not acceptable, use `Lock` with a session of its own.
 */
import type { Client } from '../api/client.js';
import { badArguments, flag, show } from '../options/validate.js';
import type { Session } from '../api/session.js';
import { lostError, untilFirst, type Contender } from './contender.js';
import type { AcquireOptions, Holding } from './holding.js';
import { isPassing, openPatiently, pause } from './lasting.js';
import { limitOf, untilAborted } from './until-aborted.js';

export type { AcquireOptions } from './holding.js';

/** How to wait for the lock, and when it ends. */
export interface WithLockOptions extends AcquireOptions {
  /**
   * The lock is free milliseconds after this process was killed, and not after ten seconds: see
   * `endsWithConnection` of a session, which has its price. Default: false.
   */
  readonly endsWithConnection?: boolean | undefined;
}

/** What the function gets while it holds the lock. */
export type Held = Pick<Holding, 'signal' | 'token'>;

/**
 * How long the shared session outlives its last use, in milliseconds. It keeps the process alive.
 */
const IDLE_MS = 1_000;

/**
 * The session that all calls with one client share: opened for the first, closed after the last.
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

  /** Returns how to leave it. */
  join(): () => void {
    this.#users += 1;
    clearTimeout(this.#idle);
    return () => {
      this.#users -= 1;
      if (this.#users === 0) this.#idle = setTimeout(() => this.#close(), IDLE_MS);
    };
  }

  /** The present one, or the next. */
  async open(): Promise<Session> {
    const present = this.#session;
    const session = await present?.catch(() => undefined);
    if (session?.signal.aborted === false) return session;
    // Of several that find it ended the first opens another one.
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

/** Of each client: those that end with the connection have another one. */
const sessions = [false, true].map(() => new WeakMap<Pick<Client, 'session'>, SharedSession>());

function sharedSessionOf(client: Pick<Client, 'session'>, endsWithConnection: boolean): SharedSession {
  const known = sessions[Number(endsWithConnection)]!;
  const shared = known.get(client) ?? new SharedSession(client, endsWithConnection);
  known.set(client, shared);
  return shared;
}

/**
 * Waits for a lock, calls a function, and releases the lock.
 *
 * @param path - The path of the lock. `Lock` with the same path excludes the same holders.
 * @param fn - Gets the `signal` that is aborted when the lock is lost, and the fencing `token`.
 * @param options - `signal` and `timeoutMs` end the wait for the lock, not the function.
 * @returns What the function returns.
 * @throws {@link ZklError} `LOCK_LOST`, once the function has ended, when the lock was lost
 *   meanwhile: the `cause` is what the function threw, or why the lock was lost. Otherwise what the
 *   function throws. When the wait was given up: the reason of the signal, or the platform's
 *   `TimeoutError`.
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
  const shared = sharedSessionOf(client, flag('endsWithConnection', endsWithConnection, false));
  const leave = shared.join();
  try {
    const place = await acquire(shared, path, options);
    await using held = place.hold();
    return await run(path, fn, held);
  } finally {
    leave();
  }
}

async function acquire(shared: SharedSession, path: string, options: AcquireOptions): Promise<Contender> {
  using limit = limitOf('withLock', options);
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
