/**
 * Time-limited leases on named resources: the equivalent of a Redis lock's keys, stored as znodes.
 *
 * Guarantees: all resources of a lease are acquired, or none is. No other client gets one of them
 * until the duration has passed since it was acquired or extended, even if the holder is
 * disconnected. The fencing token increases from each holder of a resource to the next, and stays
 * the same when any process extends the lease.
 *
 * Each znode has a TTL, and its data starts with that duration. The cluster normally deletes the
 * znode within a second of its expiry, but may take minutes after its servers were restarted.
 * Waiters therefore also time the lease from when they first saw it, and delete it when it is
 * overdue.
 */
import { isZklError, type CallOptions, type Client, type GetResult, type Transaction } from '@zkl/client-sdk';
import {
  acquireOrUndo,
  drainOf,
  failAs,
  handOver,
  IGNORED_BY_HANDOVERS,
  outsideTasks,
  takeOver,
  type Work,
} from '@zkl/client-sdk/internal';
import { joinSignals } from '@zkl/client-sdk/internal/signals';
import { batchesOf, dataOf, FOLDER, parseData, pathOf, ttlOf } from './lease-znodes.ts';
import { LocalQueues, type LocalEntry } from './local-queues.ts';

/** The longest deadline that the client accepts for a call, in milliseconds. */
const TIMEOUT_MS_MAX = 3_600_000;
/** The maximum number of resources for which a waiter remembers when it first saw them held. */
const SEEN_MAX = 10_000;

/** A lease on a set of resources. */
export interface Lease {
  readonly resources: readonly string[];
  /** The fencing token: the zxid of the write that acquired the resources. */
  readonly token: bigint;
}

/** A lease that was just acquired or extended. */
export interface FreshLease extends Lease {
  /** The `Date.now()` at which the request was sent. The lease started no earlier than this. */
  readonly since: number;
}

/** Another client holds a resource. */
export class Taken extends Error {
  override readonly name = 'Taken';
}

/** A znode that belongs to a lease. */
interface OwnZnode {
  readonly path: string;
  readonly czxid: bigint;
  readonly ttlMs: number;
}

/** The result of an attempt: the zxid of its write, or a path that another client holds. */
type Attempt = { readonly token: bigint; readonly taken: string | undefined };

type LeaseClient = Pick<Client, 'create' | 'get' | 'transaction' | 'watch'>;

export class Leases {
  static readonly #byClient = new WeakMap<LeaseClient, Leases>();
  readonly #queues = new LocalQueues();
  readonly #client: LeaseClient;
  /**
   * For each resource that was found held: its mzxid, and when this client first saw that mzxid.
   */
  readonly #seen = new Map<string, { readonly mzxid: bigint; readonly at: number }>();
  /** The latest release of each znode, while it is pending. None rejects. */
  readonly #releases = new Map<string, Promise<void>>();

  /** Applications may create a `Redlock` for each request, so its waiters are kept by client. */
  static of(client: LeaseClient): Leases {
    return Leases.#byClient.getOrInsertComputed(client, () => new Leases(client));
  }

  private constructor(client: LeaseClient) {
    this.#client = client;
  }

  /**
   * Acquires the resources, and waits for them if necessary.
   *
   * @throws {@link Taken} if they did not become free within `waitMs`; {@link ZklError}
   */
  async take(resources: readonly string[], durationMs: number, waitMs: number): Promise<FreshLease> {
    const batches = batchesOf(resources);
    const endsAt = performance.now() + waitMs;
    const drain = drainOf(this.#client);
    using wait = drain.wait();
    const undo = ({ token, taken }: Attempt): unknown => taken === undefined && this.#release({ resources, token });
    const earlierReleases = new Map(batches.flat().map((path) => [path, this.#releases.get(path)]));
    let entry: LocalEntry | undefined;
    try {
      for (;;) {
        const since = Date.now();
        const { token, taken } = await acquireOrUndo(
          drain,
          wait.signal,
          () => this.#tryTake(batches, ttlOf(durationMs)).catch(failAs('acquire')),
          undo,
        );
        if (taken === undefined) {
          await takeOver(this.#client, FOLDER, { withinMs: durationMs / 4 });
          return { resources, token, since };
        }
        // The attempt may have overtaken a release that waits for the client's writes.
        const release = earlierReleases.get(taken);
        if (release !== undefined) {
          earlierReleases.delete(taken);
          await release;
          continue;
        }
        const leftMs = endsAt - performance.now();
        if (leftMs <= 0) {
          throw new Taken(`Another client holds the lock on "${resources.find((name) => pathOf(name) === taken)}".`);
        }
        // Waiting in one queue at a time, a call never delays others for a resource that is free.
        if (entry?.path !== taken) {
          entry?.leave();
          entry = this.#queues.join(taken);
        }
        using limit = joinSignals([wait.signal], Math.min(leftMs, TIMEOUT_MS_MAX));
        await entry.untilFirst(limit.signal);
        if (!limit.signal.aborted) await outsideTasks(() => this.#untilFree(taken, limit.signal));
      }
    } finally {
      entry?.leave();
    }
  }

  /**
   * Restarts the duration of a lease.
   *
   * @param withinMs - The deadline of the requests to the cluster.
   * @throws {@link Taken} if the lease is no longer held; {@link ZklError}
   */
  async extend({ resources, token }: Lease, durationMs: number, withinMs: number): Promise<FreshLease> {
    const since = Date.now();
    const endsAt = performance.now() + Math.min(withinMs, TIMEOUT_MS_MAX);
    const call = (): CallOptions => ({ timeoutMs: Math.max(1, Math.floor(endsAt - performance.now())) });
    for (const paths of batchesOf(resources)) {
      // Repeat if another process that knows the token recreates a znode after our read.
      for (let isExtended = false; !isExtended;) {
        const znodes = await Promise.all(paths.map((path) => this.#findOwn(path, token, call())));
        if (!znodes.every((znode) => znode !== undefined)) {
          throw new Taken(`The lock on "${resources.join('", "')}" is no longer held.`);
        }
        isExtended = await this.#renew(znodes, token, ttlOf(durationMs), call());
      }
    }
    return { resources, token, since };
  }

  /**
   * Releases those resources that are still held.
   *
   * @param expiration - The `Date.now()` until which the lease is known to be valid.
   * @param work - The function that ran under the lease, if any.
   * @returns The number of resources that were released.
   */
  async release(lease: Lease, expiration: number, work?: Work): Promise<number> {
    const paths = batchesOf(lease.resources).flat();
    const releasing = this.#handOver(lease, expiration, work);
    const forget = (): void => {
      for (const path of paths) if (this.#releases.get(path) === settled) this.#releases.delete(path);
    };
    const settled = releasing.then(forget, forget);
    for (const path of paths) this.#releases.set(path, settled);
    return await releasing;
  }

  async #handOver(lease: Lease, expiration: number, work: Work | undefined): Promise<number> {
    const leftMs = expiration - Date.now();
    // Another process may have extended a lease that has expired by this one's knowledge.
    const options = { isRelease: true, origin: work?.origin, withinMs: leftMs > 0 ? leftMs : undefined };
    let sent: Promise<number> | undefined;
    const releasing = handOver(this.#client, FOLDER, () => (sent = this.#release(lease)), options);
    const isDelayed = sent === undefined;
    const count = await releasing.catch(failAs('release'));
    // The application released it in time, so an expiry that the wait has caused is no failure.
    return isDelayed && leftMs > 0 && Date.now() >= expiration ? new Set(lease.resources).size : count;
  }

  async #release({ resources, token }: Lease): Promise<number> {
    let count = 0;
    for (const paths of batchesOf(resources)) {
      const released = await Promise.all(paths.map((path) => this.#releaseOne(path, token)));
      count += released.filter((isReleased) => isReleased).length;
    }
    return count;
  }

  async #releaseOne(path: string, token: bigint): Promise<boolean> {
    // The token is usually the znode's czxid, so most releases need no read.
    for (let czxid: bigint | undefined = token; czxid !== undefined;) {
      if (await this.#remove(path, { czxid })) return true;
      czxid = (await this.#findOwn(path, token))?.czxid;
    }
    return false;
  }

  /** Restarts the TTL of the znodes. Returns false if one was deleted since it was read. */
  async #renew(znodes: readonly OwnZnode[], token: bigint, ttlMs: number, call: CallOptions): Promise<boolean> {
    const data = dataOf(ttlMs, token);
    const transaction = this.#client.transaction();
    for (const { path, czxid, ttlMs: oldTtlMs } of znodes) {
      transaction.when(path, { czxid });
      // A znode's TTL cannot be changed, so a different duration requires recreating the znode.
      if (ttlMs === oldTtlMs) transaction.set(path, data);
      else transaction.delete(path).create(path, data, { mode: 'ttl', ttlMs });
    }
    return (await transaction.otherwise().commit(call).catch(failAs('extend'))).branch === 'then';
  }

  /**
   * Makes one attempt to acquire all batches. If it fails, it deletes the znodes that it created.
   */
  async #tryTake(batches: readonly (readonly string[])[], ttlMs: number): Promise<Attempt> {
    const data = dataOf(ttlMs);
    const created: (readonly string[])[] = [];
    const undo = async (value: string): Promise<void> => {
      for (const paths of created) await Promise.all(paths.map((path) => this.#remove(path, { value })));
    };
    let attempt: Attempt = { token: 0n, taken: undefined };
    let tokenData: string | undefined;
    try {
      for (const paths of batches) {
        attempt = await this.#create(paths, data, ttlMs);
        if (attempt.taken !== undefined) {
          await undo(data);
          return attempt;
        }
        created.push(paths);
      }
      // Only the last batch's zxid is sure to exceed the tokens of all earlier holders, so it is
      // the token, and the other batches store it.
      for (const paths of batches.slice(0, -1)) {
        tokenData ??= dataOf(ttlMs, attempt.token);
        const transaction = this.#client.transaction();
        for (const path of paths) transaction.when(path, { value: data }).set(path, tokenData);
        if ((await transaction.otherwise().commit()).branch === 'else')
          throw new Taken('The lock expired while it was acquired.');
      }
      return attempt;
    } catch (error) {
      for (const value of [data, tokenData]) if (value !== undefined) undo(value).catch(() => undefined);
      throw error;
    }
  }

  /** Creates the znodes of one batch in one transaction, unless one of them exists. */
  async #create(paths: readonly string[], data: string, ttlMs: number): Promise<Attempt> {
    const transaction = this.#client.transaction();
    for (const path of paths) transaction.when(path, { exists: false });
    for (const path of paths) transaction.create(path, data, { mode: 'ttl', ttlMs });
    transaction.otherwise();
    for (const path of paths) transaction.exists(path);
    try {
      const { branch, results, zxid } = await transaction.commit();
      if (branch === 'then') for (const path of paths) this.#seen.delete(path);
      const isTaken = results.map((result) => result.kind === 'existed' && result.stat !== undefined);
      return { token: zxid, taken: paths[isTaken.indexOf(true)] };
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) {
        await this.#client.create(FOLDER, null, { ifAbsent: true });
        return this.#create(paths, data, ttlMs);
      }
      if (isZklError(error) && error.outcome === 'unknown') {
        for (const path of paths) this.#remove(path, { value: data }).catch(() => undefined);
      }
      throw error;
    }
  }

  /** Reads a znode. Undefined if it is missing, or belongs to a lease with another token. */
  async #findOwn(path: string, token: bigint, call?: CallOptions): Promise<OwnZnode | undefined> {
    const node = await this.#read(path, call);
    if (node === undefined) return undefined;
    const { czxid } = node.stat;
    const stored = parseData(node.text(), czxid);
    return stored.token === token ? { path, czxid, ttlMs: stored.ttlMs } : undefined;
  }

  async #read(path: string, call?: CallOptions): Promise<GetResult | undefined> {
    try {
      return await this.#client.get(path, call);
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return undefined;
      throw error;
    }
  }

  /** Waits until the resource is released, its lease is overdue, or `stop` is aborted. */
  async #untilFree(path: string, stop: AbortSignal): Promise<void> {
    const node = await this.#read(path);
    if (node === undefined) return;
    const { czxid, mzxid } = node.stat;
    const overMs = this.#seenSince(path, mzxid) + parseData(node.text(), czxid).ttlMs - performance.now();
    if (overMs <= 0) {
      await this.#remove(path, { mzxid });
      return;
    }
    using limit = joinSignals([stop], Math.min(overMs, TIMEOUT_MS_MAX));
    for await (const _ of this.#client.watch(path, {
      ...IGNORED_BY_HANDOVERS,
      types: ['deleted'],
      from: node.zxid,
      signal: limit.signal,
    }))
      return;
  }

  #seenSince(path: string, mzxid: bigint): number {
    const seen = this.#seen.get(path);
    if (seen?.mzxid === mzxid) return seen.at;
    const at = performance.now();
    this.#seen.delete(path);
    this.#seen.set(path, { mzxid, at });
    if (this.#seen.size > SEEN_MAX) this.#seen.delete(this.#seen.keys().next().value!);
    return at;
  }

  async #remove(path: string, condition: Parameters<Transaction['when']>[1]): Promise<boolean> {
    return (await this.#client.transaction().when(path, condition).delete(path).otherwise().commit()).branch === 'then';
  }
}
