import { EventEmitter } from 'node:events';
import type { Client } from '@zkl/client-sdk';
import { ExecutionError, ResourceLockedError, type ExecutionResult } from './errors.ts';
import { KeptLock, type RedlockAbortSignal } from './auto-extended-lock.ts';
import { Leases, Taken, type FreshLease } from './leases.ts';
import { Lock } from './lock.ts';
import { oneClient } from './extract-single-client.ts';
import { DEFAULTS, driftOf, waitMsOf, withSettings, type Settings } from './settings.ts';
import { checkArguments, drainOf, Work } from '@zkl/client-sdk/internal';
import { emitGuarded } from './emit-guarded.ts';

interface Executed<T> extends ExecutionResult {
  readonly value: T;
}

/** The exact text of redlock's error, because applications may match on it. */
const NO_QUORUM = 'The operation was unable to achieve a quorum during its retry window.';

/** A routine is reported if it still runs this long after its signal was aborted. */
const STUCK_MS = 10_000;

type Routine<T> = (signal: RedlockAbortSignal) => Promise<T>;

/**
 * The API of redlock 5, backed by a zkl cluster.
 *
 * Guarantees: at most one lock on a resource is valid at any time, where a lock is valid until its
 * `expiration`. This holds even if servers fail or the holder is disconnected.
 *
 * Not guaranteed: that a process stops working when its lock expires. After a long pause it may not
 * know yet that the lock has expired. Resources that it writes to should check the fencing token
 * `lock.value`.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { Redlock } from '@zkl/redlock';
 *
 * const redlock = new Redlock([createClient('zkl://127.0.0.1:7001')]);
 * await redlock.using(['invoices'], 5_000, async (signal) => {
 *   const response = await fetch('https://example.org/invoices', { signal });
 *   if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * });
 * ```
 */
export class Redlock extends EventEmitter {
  readonly clients: Set<Client>;
  readonly settings: Settings;
  readonly #client: Client;
  readonly #leases: Leases;
  /** The running functions of `using`, by the values of their locks. */
  readonly #functions = new Map<string, Work>();

  /** @param clients - One zkl client, alone or in an array. It connects to all servers. */
  constructor(clients: Client | Iterable<Client>, settings: Partial<Settings> = {}) {
    super();
    checkArguments('new Redlock(clients, settings)', settings, arguments[2]);
    // Errors are emitted for information only. Without a listener, Node.js would throw them.
    this.on('error', () => undefined);
    this.#client = oneClient(clients);
    this.clients = new Set([this.#client]);
    this.settings = withSettings(DEFAULTS, settings);
    this.#leases = Leases.of(this.#client);
  }

  /** Closes the client, which first waits for the running functions of `using`. */
  async quit(): Promise<void> {
    await this.#client.close();
  }

  /**
   * Acquires all of the resources, or none.
   *
   * @param duration - How long to hold them, in milliseconds. The lock then expires unless it was
   *   extended.
   * @throws {@link ExecutionError} if another client holds a resource for the whole retry period,
   *   or if the cluster does not respond.
   */
  async acquire(resources: string[], duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkArguments('acquire(resources, duration, settings)', settings, arguments[3]);
    checkDuration(duration);
    // A string is iterable, so each of its characters would be locked as a resource.
    if (!Array.isArray(resources))
      throw new Error(`The resources must be an array, such as [${JSON.stringify(resources)}].`);
    const used = withSettings(this.settings, settings);
    const taking = this.#execute(() => this.#leases.take(resources, duration, waitMsOf(used)));
    return this.#lockOf(await taking, duration - driftOf(duration, used));
  }

  /**
   * Releases a lock.
   *
   * @throws {@link ExecutionError} if any of its resources was no longer held.
   */
  async release(lock: Lock, _settings?: Partial<Settings>): Promise<ExecutionResult> {
    const { expiration } = lock;
    lock.expiration = 0;
    const wanted = new Set(lock.resources).size;
    const { attempts } = await this.#execute(async () => {
      const lease = { resources: lock.resources, token: tokenOf(lock) };
      const released = await this.#leases.release(lease, expiration, this.#functions.get(lock.value));
      if (released < wanted) throw new Taken(appliedTo(released, wanted));
    });
    return { attempts };
  }

  /**
   * Extends a lock to `duration` milliseconds from now. Resolves with a new lock that replaces
   * `existing`.
   *
   * @throws {@link ExecutionError} if the lock is no longer held, or expires before the cluster
   *   responds.
   */
  async extend(existing: Lock, duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkArguments('extend(existing, duration, settings)', settings, arguments[3]);
    checkDuration(duration);
    const leftMs = existing.expiration - Date.now();
    if (leftMs < 0) throw new ExecutionError('Cannot extend an already-expired lock.', []);
    const lease = { resources: existing.resources, token: tokenOf(existing) };
    const extended = await this.#execute(() => this.#leases.extend(lease, duration, leftMs));
    existing.expiration = 0;
    return this.#lockOf(extended, duration - driftOf(duration, withSettings(this.settings, settings)));
  }

  /**
   * Runs a function under a lock, and keeps extending the lock until the function has finished.
   *
   * @param routine - Receives a signal that is aborted if the lock is lost or the client is
   *   closing. It should stop then.
   * @returns The result of the function.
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
    checkArguments('using(resources, duration, settings, routine)', optionalRoutine && settingsOrRoutine, arguments[4]);
    const { automaticExtensionThreshold: threshold } = withSettings(this.settings, given);
    if (threshold > duration - 100) {
      throw new Error(
        'A lock `duration` must be at least 100ms greater than the `automaticExtensionThreshold` setting.',
      );
    }
    const lock = await this.acquire(resources, duration, given);
    const drain = drainOf(this.#client);
    const kept = new KeptLock(lock, duration, Math.max(threshold, duration / 2), drain.workSignal());
    const ownership = { untrackedSignal: kept.signal, stopWithinMs: STUCK_MS, reason: () => kept.signal.error };
    const work = new Work(drain, { name: `The function of using for ${resources.join(', ')}` }, ownership);
    this.#functions.set(lock.value, work);
    try {
      return await work.run(async () => {
        const outcome = await work.call(() => routine(work.bareSignal));
        // A lease outlives its client, so the client must stay open for the release.
        await kept.release();
        // As in redlock, an abort does not replace the routine's result.
        if ('error' in outcome) throw outcome.error;
        return outcome.value;
      });
    } finally {
      this.#functions.delete(lock.value);
      // The client started to close before the routine could start.
      if (!kept.isReleased) await kept.release();
    }
  }

  #lockOf({ value, attempts }: Executed<FreshLease>, durationMs: number): Lock {
    const { resources, token, since } = value;
    return new Lock(this, [...resources], String(token), attempts, since + durationMs);
  }

  /** Runs an operation on the cluster, and reports its result in redlock's format. */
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
      emitGuarded(this, this.#client, 'error', error);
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
