/**
 * A lock: one holder at a time.
 *
 * Guarantees: no two holders have a `signal` that is not aborted, also after lost connections, dead
 * servers and elections. First come, first served. A release or an expiry wakes only one waiter. A
 * waiter whose session ends leaves the queue. The token grows from holder to holder.
 *
 * Not guaranteed: that a holder stops in time when it does not look at its `signal`, as after a
 * long pause of its process. Let whatever it writes to check the token (`fencing`). The lock ends
 * with its session.
 */
import { checkCallOptions } from '../calls/call-arguments.js';
import { onlyKnown } from '../options/validate.js';
import type { Session } from '../api/session.js';
import { Contender, untilFirst, type QueueTerms } from './contender.js';
import type { AcquireOptions, Holding } from './holding.js';

export type { AcquireOptions, Holding } from './holding.js';

/** Options of {@link Lock}. */
export interface LockOptions {
  /**
   * Whether it can be acquired again through the same object while it is held. It is free when each
   * holding was released. Default: false.
   */
  readonly reentrant?: boolean | undefined;
  /** What others see in the queue, such as who this is. Default: nothing. */
  readonly data?: string | undefined;
}

/**
 * A lock on a path. The header of this file has its guarantees.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { Lock } from '@zkl/client-sdk/recipes/lock';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * await using session = await client.session();
 * await using held = await new Lock(session, '/locks/report').acquire({ timeoutMs: 5_000 });
 * await fetch('https://example.org/report', { signal: held.signal, headers: { token: String(held.token) } });
 * ```
 */
export class Lock {
  readonly path: string;
  readonly #session: Session;
  readonly #options: LockOptions;
  #held: { readonly holding: Holding; count: number } | undefined;

  /** @param path - The folder of the queue. It is created when it is needed. */
  constructor(session: Session, path: string, options: LockOptions = {}) {
    onlyKnown('Lock', options, ['reentrant', 'data']);
    this.#session = session;
    this.path = path;
    this.#options = options;
  }

  /**
   * Waits for the lock.
   *
   * @throws the reason of the signal; {@link ZklError} `SESSION_EXPIRED`, and the errors of every
   *   call.
   */
  async acquire(options: AcquireOptions = {}): Promise<Holding> {
    checkCallOptions('acquire', options, []);
    if (this.#options.reentrant !== true) return this.#acquire(options);
    const again = this.#enter();
    if (again !== undefined) return again;
    const holding = await this.#acquire(options);
    // Of two that asked at once the second waits in the queue, and not for long: then the first has
    // left.
    this.#held = { holding, count: 0 };
    return this.#enter() ?? holding;
  }

  /** Acquires the lock if it is free. Otherwise it resolves with undefined at once. */
  async tryAcquire(): Promise<Holding | undefined> {
    const again = this.#options.reentrant === true ? this.#enter() : undefined;
    if (again !== undefined) return again;
    const contender = await Contender.join(this.#session, this.#terms, undefined);
    let holding: Holding | undefined;
    try {
      if (await contender.isFree()) holding = contender.hold();
    } finally {
      if (holding === undefined) await contender.leave();
    }
    return holding;
  }

  #enter(): Holding | undefined {
    const held = this.#held;
    if (held === undefined || held.holding.signal.aborted) return undefined;
    held.count += 1;
    const { holding } = held;
    let released: Promise<void> | undefined;
    const release = async (): Promise<void> => {
      held.count -= 1;
      if (held.count > 0) return;
      if (this.#held === held) this.#held = undefined;
      await holding.release();
    };
    return {
      token: holding.token,
      get signal() {
        return holding.signal;
      },
      release: () => (released ??= release()),
      [Symbol.asyncDispose]: () => (released ??= release()),
    };
  }

  async #acquire(options: AcquireOptions): Promise<Holding> {
    return (await untilFirst(this.#session, this.#terms, options)).hold();
  }

  get #terms(): QueueTerms {
    return { folder: this.path, prefix: 'lock-', data: this.#options.data };
  }
}
