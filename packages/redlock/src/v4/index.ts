import { EventEmitter } from 'node:events';
import type { Client } from '@zkl/client-sdk';
import { Leases, Taken, type FreshLease } from '../leases.ts';
import { oneClient } from '../extract-single-client.ts';
import { DEFAULTS, driftOf, waitMsOf, withSettings, type Settings } from '../settings.ts';
import { emitGuarded } from '../emit-guarded.ts';
import { checkArguments } from '@zkl/client-sdk/internal';

/** The options of redlock 4. */
export type Options = Partial<Omit<Settings, 'automaticExtensionThreshold'>>;

/** A Node.js-style error-first callback. */
export type Callback<T = void> = (error: Error | null, value?: T) => void;

/** The error of every failed lock operation. Its `cause` gives the reason. */
export class LockError extends Error {
  override readonly name = 'LockError';
  readonly attempts: number | undefined;

  constructor(message = 'Failed to lock the resource.', attempts?: number, cause?: unknown) {
    super(message, { cause });
    this.attempts = attempts;
  }
}

/** A lock on a set of resources, which is valid until `expiration`. */
export class Lock {
  readonly redlock: Redlock;
  readonly resource: string[];
  /**
   * The fencing token, as a decimal string. It increases from each holder of a resource to the
   * next. Present it with every access to the protected resource, including reads: see "Protect a
   * resource" in docs/locks.md.
   */
  value: string | null;
  /** When the lock expires, comparable with `Date.now()`; 0 once it was released. */
  expiration: number;
  readonly attempts: number;
  readonly attemptsRemaining: number;

  constructor(
    redlock: Redlock,
    resource: string[],
    value: string | null,
    expiration: number,
    attempts = 1,
    attemptsRemaining = 0,
  ) {
    this.redlock = redlock;
    this.resource = resource;
    this.value = value;
    this.expiration = expiration;
    this.attempts = attempts;
    this.attemptsRemaining = attemptsRemaining;
  }

  unlock(callback?: Callback): Promise<void> {
    return this.redlock.unlock(this, callback);
  }

  /** Extends the lock to `ttl` milliseconds from now. */
  extend(ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return this.redlock.extend(this, ttl, callback);
  }
}

/**
 * The API of redlock 4, backed by a zkl cluster. It supports promises and callbacks, but not
 * `disposer`. It has the same guarantees as the redlock 5 API.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { Redlock } from '@zkl/redlock/v4';
 *
 * const redlock = new Redlock([createClient('zkl://127.0.0.1:7001')], { retryCount: 5 });
 * const lock = await redlock.lock('invoices', 5_000);
 * await lock.unlock();
 * ```
 */
export class Redlock extends EventEmitter {
  static readonly Lock = Lock;
  static readonly LockError = LockError;
  readonly servers: readonly Client[];
  readonly #settings: Settings;
  readonly #leases: Leases;

  /** @param clients - One zkl client, alone or in an array. It connects to all servers. */
  constructor(clients: Client | Iterable<Client>, options: Options = {}) {
    super();
    checkArguments('new Redlock(clients, options)', options, arguments[2]);
    const client = oneClient(clients);
    this.servers = [client];
    this.#settings = withSettings(DEFAULTS, options);
    this.#leases = Leases.of(client);
  }

  /** Closes the client. */
  quit(callback?: Callback): Promise<void> {
    return told(
      Promise.all(this.servers.map((client) => client.close())).then(() => undefined),
      callback,
    );
  }

  /**
   * Acquires all of the resources, or none, for `ttl` milliseconds.
   *
   * @throws {@link LockError} if another client holds a resource for the whole retry period, or if
   *   the cluster does not respond.
   */
  lock(resource: string | string[], ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return this.lockWithOptions(resource, ttl, {}, callback);
  }

  acquire(resource: string | string[], ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return this.lock(resource, ttl, callback);
  }

  lockWithOptions(
    resource: string | string[],
    ttl: number,
    options: Options,
    callback?: Callback<Lock>,
  ): Promise<Lock> {
    checkArguments('lockWithOptions(resource, ttl, options, callback)', options, arguments[4]);
    return told(this.#lock([resource].flat(), ttl, withSettings(this.#settings, options)), callback);
  }

  acquireWithOptions(
    resource: string | string[],
    ttl: number,
    options: Options,
    callback?: Callback<Lock>,
  ): Promise<Lock> {
    checkArguments('acquireWithOptions(resource, ttl, options, callback)', options, arguments[4]);
    return this.lockWithOptions(resource, ttl, options, callback);
  }

  /** @throws {@link LockError} if any of the lock's resources was no longer held. */
  unlock(lock: Lock, callback?: Callback): Promise<void> {
    const { expiration } = lock;
    lock.expiration = 0;
    return told(this.#unlock(lock, expiration), callback);
  }

  release(lock: Lock, callback?: Callback): Promise<void> {
    return this.unlock(lock, callback);
  }

  /**
   * Extends a lock to `ttl` milliseconds from now. Resolves with the same lock object.
   *
   * @throws {@link LockError} if the lock is no longer held, or expires before the cluster
   *   responds.
   */
  extend(lock: Lock, ttl: number, callback?: Callback<Lock>): Promise<Lock> {
    return told(this.#extend(lock, ttl), callback);
  }

  async #lock(resources: string[], ttl: number, settings: Settings): Promise<Lock> {
    const tries = settings.retryCount;
    const failure = `Exceeded ${tries} attempts to lock the resource "${resources.join()}".`;
    const lease = await this.#ask(failure, () => this.#leases.take(resources, ttl, waitMsOf(settings)));
    const lock = new Lock(this, resources, null, 0, 1, tries - 1);
    this.#note(lock, lease, ttl);
    return lock;
  }

  async #unlock(lock: Lock, expiration: number): Promise<void> {
    const failure = `Unable to fully release the lock on resource "${lock.resource.join()}".`;
    const token = BigInt(lock.value ?? 0);
    const released = await this.#ask(failure, () =>
      this.#leases.release({ resources: lock.resource, token }, expiration),
    );
    if (released < new Set(lock.resource).size) throw new LockError(failure);
  }

  async #extend(lock: Lock, ttl: number): Promise<Lock> {
    const name = lock.resource.join();
    const leftMs = lock.expiration - Date.now();
    if (leftMs < 0) {
      throw new LockError(`Cannot extend lock on resource "${name}" because the lock has already expired.`, 0);
    }
    const held = { resources: lock.resource, token: BigInt(lock.value ?? 0) };
    const failure = `Unable to extend the lock on resource "${name}".`;
    this.#note(lock, await this.#ask(failure, () => this.#leases.extend(held, ttl, leftMs)), ttl);
    return lock;
  }

  #note(lock: Lock, { token, since }: FreshLease, ttl: number): void {
    lock.value = String(token);
    lock.expiration = since + ttl - driftOf(ttl, this.#settings);
  }

  async #ask<T>(failure: string, run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof Taken)) emitGuarded(this, this.servers[0]!, 'clientError', error);
      throw new LockError(`${failure} ${(error as Error).message}`, 1, error);
    }
  }
}

/**
 * Passes the result to an optional callback as well. With a callback, an ignored promise does not
 * cause an unhandled rejection.
 */
function told<T>(promise: Promise<T>, callback: Callback<T> | undefined): Promise<T> {
  if (callback !== undefined) {
    promise.then(
      (value) => callback(null, value),
      (error: unknown) => callback(error as Error),
    );
  }
  return promise;
}
