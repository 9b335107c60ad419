import { EventEmitter } from 'node:events';
import type { Client } from '@zkl/client-sdk';
import { ExecutionError, ResourceLockedError, type ExecutionResult } from './errors.js';
import { KeptLock, type RedlockAbortSignal } from './kept-lock.js';
import { Leases, Taken, type FreshLease, type Lease } from './leases.js';
import { Lock } from './lock.js';
import { oneClient } from './one-client.js';
import { DEFAULTS, driftOf, waitMsOf, withSettings, type Settings } from './settings.js';

interface Executed<T> extends ExecutionResult {
  readonly value: T;
}

/** As redlock says it: programs may look for it. */
const NO_QUORUM = 'The operation was unable to achieve a quorum during its retry window.';

type Routine<T> = (signal: RedlockAbortSignal) => Promise<T>;

/**
 * The interface of redlock 5 on a zkl cluster.
 *
 * Guarantees: no two locks on a resource are held at the same time, each until its `expiration`,
 * also when servers die, or the holder is cut off.
 *
 * Not guaranteed: that a process stops at the `expiration` of its lock. After a long pause it may
 * not know yet that it is past it. Let whatever it writes to check `lock.value`, which grows.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { Redlock } from '@zkl/redlock';
 *
 * const redlock = new Redlock([createClient('zkl://127.0.0.1:7001')]);
 * await redlock.using(['invoices'], 5_000, async (signal) => {
 *   await fetch('https://example.org/invoices', { signal });
 * });
 * ```
 */
export class Redlock extends EventEmitter {
  readonly clients: Set<Client>;
  readonly settings: Settings;
  readonly #client: Client;
  readonly #leases: Leases;
  /** What is known of locks that were made here. */
  readonly #leaseOf = new WeakMap<Lock, Lease>();

  /** @param clients - One client, alone or in a list. It knows all servers of its cluster. */
  constructor(clients: Client | Iterable<Client>, settings: Partial<Settings> = {}) {
    super();
    // Without a listener Node.js would throw what is only told here.
    this.on('error', () => undefined);
    this.#client = oneClient(clients);
    this.clients = new Set([this.#client]);
    this.settings = withSettings(DEFAULTS, settings);
    this.#leases = new Leases(this.#client);
  }

  /** Closes the client. */
  async quit(): Promise<void> {
    await this.#client.close();
  }

  /**
   * Takes all of the resources, or none.
   *
   * @param duration - For how long, in milliseconds. Then they are free, unless it is extended.
   * @throws {@link ExecutionError} when somebody else has one of them for as long as the settings
   *   wait, and when the cluster does not answer.
   */
  async acquire(resources: string[], duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkDuration(duration);
    // The characters of a text would be taken for resources.
    if (!Array.isArray(resources))
      throw new Error(`The resources must be an array, such as [${JSON.stringify(resources)}].`);
    const used = withSettings(this.settings, settings);
    const taking = this.#execute(() => this.#leases.take(resources, duration, waitMsOf(used)));
    return this.#lockOf(await taking, duration - driftOf(duration, used));
  }

  /**
   * Gives a lock back.
   *
   * @throws {@link ExecutionError} when it was not held any more, or not all of it.
   */
  async release(lock: Lock, _settings?: Partial<Settings>): Promise<ExecutionResult> {
    lock.expiration = 0;
    const wanted = new Set(lock.resources).size;
    const { attempts } = await this.#execute(async () => {
      const released = await this.#leases.release({ resources: lock.resources, token: tokenOf(lock) });
      if (released < wanted) throw new Taken(appliedTo(released, wanted));
    });
    return { attempts };
  }

  /**
   * Holds a lock for `duration` from now on. The given one is void then.
   *
   * @throws {@link ExecutionError} when it is not held any more, or the cluster does not answer
   *   before it expires.
   */
  async extend(existing: Lock, duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkDuration(duration);
    const leftMs = existing.expiration - Date.now();
    if (leftMs < 0) throw new ExecutionError('Cannot extend an already-expired lock.', []);
    const lease = this.#leaseOf.get(existing) ?? {
      resources: existing.resources,
      token: tokenOf(existing),
      durationMs: undefined,
    };
    const extended = await this.#execute(() => this.#leases.extend(lease, duration, leftMs));
    existing.expiration = 0;
    return this.#lockOf(extended, duration - driftOf(duration, withSettings(this.settings, settings)));
  }

  /**
   * Calls a function while a lock is held, and extends the lock until the function has ended.
   *
   * @param routine - Gets a signal that is aborted when the lock is lost: stop then.
   * @returns What the function returns.
   */
  using<T>(
    resources: string[],
    duration: number,
    settings: Partial<Settings>,
    routine?: (signal: RedlockAbortSignal) => Promise<T>,
  ): Promise<T>;
  using<T>(resources: string[], duration: number, routine: (signal: RedlockAbortSignal) => Promise<T>): Promise<T>;
  async using<T>(
    resources: string[],
    duration: number,
    settingsOrRoutine: Partial<Settings> | Routine<T>,
    optionalRoutine?: Routine<T>,
  ): Promise<T> {
    checkDuration(duration);
    const routine = optionalRoutine ?? settingsOrRoutine;
    if (typeof routine !== 'function') throw new Error('INVARIANT: routine is not a function.');
    const given = typeof settingsOrRoutine === 'function' ? undefined : settingsOrRoutine;
    const { automaticExtensionThreshold: threshold } = withSettings(this.settings, given);
    if (threshold > duration - 100) {
      throw new Error(
        'A lock `duration` must be at least 100ms greater than the `automaticExtensionThreshold` setting.',
      );
    }
    const lock = await this.acquire(resources, duration, given);
    const kept = new KeptLock(lock, duration, Math.max(threshold, duration / 2));
    try {
      return await routine(kept.signal);
    } finally {
      await kept.release();
    }
  }

  #lockOf({ value, attempts }: Executed<FreshLease>, durationMs: number): Lock {
    const { resources, token, since } = value;
    const lock = new Lock(this, [...resources], String(token), attempts, since + durationMs);
    this.#leaseOf.set(lock, value);
    return lock;
  }

  /** Does something on the cluster, and tells of it as redlock does. */
  async #execute<T>(run: () => Promise<T>): Promise<Executed<T>> {
    const stats = { membershipSize: 1, quorumSize: 1, votesFor: new Set<Client>(), votesAgainst: new Map() };
    const attempts = [Promise.resolve(stats)];
    try {
      const value = await run();
      stats.votesFor.add(this.#client);
      return { attempts, value };
    } catch (thrown) {
      const error = thrown instanceof Taken ? new ResourceLockedError(thrown.message) : (thrown as Error);
      stats.votesAgainst.set(this.#client, error);
      this.emit('error', error);
      throw new ExecutionError(`${NO_QUORUM} ${error.message}`, attempts, error);
    }
  }
}

function checkDuration(duration: number): void {
  if (!Number.isInteger(duration) || duration < 1) {
    throw new Error('Duration must be an integer value in milliseconds.');
  }
}

function tokenOf(lock: Lock): bigint {
  if (!/^\d+$/.test(lock.value))
    throw new Error(`The lock has the value ${lock.value}, which is not a zkl fencing token.`);
  return BigInt(lock.value);
}

function appliedTo(done: number, wanted: number): string {
  return `The operation was applied to: ${done} of the ${wanted} requested resources.`;
}
