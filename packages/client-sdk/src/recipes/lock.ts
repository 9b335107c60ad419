/**
 * A distributed lock, with at most one holder at a time.
 *
 * This is ZooKeeper's lock recipe. Each contender creates an ephemeral sequential znode (a queue
 * entry) under the lock's path. The entry with the lowest sequence number holds the lock, and every
 * other contender waits for the entries ahead of its own. Releasing the lock deletes the entry,
 * and so does the expiry of the holder's session. `contender.ts` implements the queue; this file
 * adds the public API and re-entrancy.
 */
import { checkArguments, checkCallOptions, checkTryArguments } from '../base/options/call-arguments.ts';
import { onlyKnown } from '../base/options/validate.ts';
import type { Session } from '../client/api/session.ts';
import { acquireIfFree, untilFirst, type QueueOptions } from './lock-queue/contender.ts';
import { withSignal } from '../engine/work/run-user-function.ts';
import type { AcquireOptions, Holding, SessionHolding } from './internal/ownership/holding.ts';
import { requirePath } from '../base/options/path.ts';

export type { AcquireOptions, Holding } from './internal/ownership/holding.ts';

/** Options of {@link Lock}. */
export interface LockOptions {
  /**
   * Allows the lock to be acquired again through the same `Lock` object while it is held. The lock
   * is freed once every acquisition has been released. Default: false.
   */
  readonly reentrant?: boolean | undefined;
  /** What `lockHolder` and `zkl locks` show of this holder, such as its address. Default: none. */
  readonly data?: string | undefined;
}

/**
 * A distributed lock at a path, held on behalf of a session.
 *
 * Guarantees: at most one holder has a `signal` that is not aborted, even across lost connections,
 * server failures and elections. Waiters acquire the lock in order of arrival. A release or an
 * expiry wakes only one waiter. A waiter whose session expires leaves the queue. The fencing token
 * increases from holder to holder.
 *
 * Not guaranteed: that a holder stops in time if it does not check its `signal`, for example after
 * a long pause of its process. Resources that the holder writes to should check the fencing token
 * (see `fencedSet`). The lock is lost when its session expires or is closed. If another client
 * deletes the holder's znode, or a proxy cuts the connection of a session with
 * `endsWithConnection`, the next holder can start before the `signal` is aborted.
 *
 * `client.close()` aborts the holder's `signal`, and waits for the release.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { Lock } from '@zkl/client-sdk/recipes/lock';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * await using session = await client.session();
 * await using held = await new Lock(session, '/locks/report').acquire({ timeoutMs: 5_000 });
 * const headers = { token: String(held.token) };
 * const response = await fetch('https://example.org/report', { signal: held.signal, headers });
 * if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * ```
 */
export class Lock {
  readonly path: string;
  readonly #session: Session;
  readonly #options: LockOptions;
  /** For a re-entrant lock: the real holding, and the number of unreleased acquisitions. */
  #held: { readonly holding: SessionHolding; count: number } | undefined;

  /** @param path - The parent znode of the queue entries. It is created on demand. */
  constructor(session: Session, path: string, options: LockOptions = {}) {
    checkArguments('new Lock(session, path, options)', options, arguments[3]);
    this.path = requirePath(path);
    onlyKnown('Lock', options, ['reentrant', 'data']);
    this.#session = session;
    this.#options = options;
  }

  /**
   * Waits until the lock is acquired.
   *
   * @throws the reason of `options.signal` if it is aborted, or a `TimeoutError` after
   *   `options.timeoutMs`; {@link ZklError} `SESSION_EXPIRED`, and the common errors.
   */
  async acquire(options: AcquireOptions = {}): Promise<Holding> {
    checkArguments('acquire(options)', options, arguments[1]);
    checkCallOptions('acquire', options, []);
    return this.#enter() ?? this.#remember((await untilFirst(this.#session, this.#queueOptions, options)).hold());
  }

  /** Acquires the lock if it is free. Otherwise resolves with undefined, without queueing. */
  async tryAcquire(options: Pick<AcquireOptions, 'signal'> = {}): Promise<Holding | undefined> {
    checkTryArguments('tryAcquire', options, arguments[1]);
    const { signal } = options;
    const again = this.#enter();
    if (again !== undefined) return again;
    const holding = await acquireIfFree(this.#session, this.#queueOptions, signal);
    return holding && this.#remember(holding);
  }

  /** Records a new holding if the lock is re-entrant. Returns the handle for the caller. */
  #remember(holding: SessionHolding): Holding {
    if (this.#options.reentrant !== true) return holding;
    // If two calls start before the lock is held, each gets its own queue entry. The second gets
    // here only after the first has released or lost the lock, so overwriting `#held` is safe.
    this.#held = { holding, count: 0 };
    return this.#enter() ?? holding;
  }

  /**
   * Re-enters the lock: returns another handle to the current holding, or undefined if this object
   * does not hold the lock. Releasing the last handle releases the lock.
   */
  #enter(): Holding | undefined {
    const held = this.#held;
    if (held === undefined || held.holding.ended !== undefined) return undefined;
    held.count += 1;
    const { holding } = held;
    let released: Promise<void> | undefined;
    const release = async (): Promise<void> => {
      held.count -= 1;
      if (held.count > 0) return;
      if (this.#held === held) this.#held = undefined;
      await holding.release();
    };
    const once = (): Promise<void> => (released ??= release());
    return withSignal({ token: holding.token, release: once, [Symbol.asyncDispose]: once }, () => holding.signal);
  }

  get #queueOptions(): QueueOptions {
    return { parentPath: this.path, prefix: 'lock-', data: this.#options.data, holder: 'handle', isCancellable: true };
  }
}
