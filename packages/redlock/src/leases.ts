/**
 * Time-limited leases on named resources: the equivalent of a Redis lock's keys, stored as znodes.
 *
 * Guarantees: all resources of a lease are acquired in one transaction, or none is. No other client
 * gets one of them until the duration has passed since it was acquired or extended, even if the
 * holder is disconnected. The fencing token increases from each holder of a resource to the next.
 *
 * Each znode has a TTL, and its data starts with that duration. The cluster normally deletes the
 * znode within a second of its expiry, but may take minutes after its servers were restarted.
 * Waiters therefore also time the lease from when they first saw it, and delete it when it is
 * overdue.
 */
import { randomUUID } from 'node:crypto';
import { isZklError, type Client, type Transaction } from '@zkl/client-sdk';
import { joinSignals } from '@zkl/client-sdk/signals';

/**
 * The parent znode of all leases. It is persistent, so that acquiring a lease is a single write.
 */
const FOLDER = '/redlock';
const PREFIX = `${FOLDER}/lock-`;
/** The maximum number of resources for which a waiter remembers when it first saw them held. */
const SEEN_MAX = 10_000;

/** A lease on a set of resources. */
export interface Lease {
  readonly resources: readonly string[];
  /** The fencing token: the zxid of the write that acquired the resources. */
  readonly token: bigint;
  /** The duration, which restarts at each extension. Undefined if another process acquired it. */
  readonly durationMs: number | undefined;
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

type LeaseClient = Pick<Client, 'create' | 'get' | 'transaction' | 'watch'>;

export class Leases {
  readonly #client: LeaseClient;
  /**
   * For each resource that was found held: its mzxid, and when this client first saw that mzxid.
   */
  readonly #seen = new Map<string, { readonly mzxid: bigint; readonly at: number }>();

  constructor(client: LeaseClient) {
    this.#client = client;
  }

  /**
   * Acquires the resources, and waits for them if necessary.
   *
   * @throws {@link Taken} if they did not become free within `waitMs`; {@link ZklError}
   */
  async take(resources: readonly string[], durationMs: number, waitMs: number): Promise<FreshLease> {
    const paths = pathsOf(resources);
    const endsAt = performance.now() + waitMs;
    for (;;) {
      const since = Date.now();
      const { token, taken } = await this.#tryTake(paths, durationMs);
      if (taken === undefined) return { resources, token, durationMs, since };
      const leftMs = endsAt - performance.now();
      if (leftMs <= 0) throw new Taken(`Another client holds the lock on "${nameOf(taken)}".`);
      await this.#untilFree(taken, leftMs);
    }
  }

  /**
   * Restarts the duration of a lease.
   *
   * @param withinMs - The deadline of the request to the cluster.
   * @throws {@link Taken} if the lease is no longer held; {@link ZklError}
   */
  async extend(lease: Lease, durationMs: number, withinMs: number): Promise<FreshLease> {
    const since = Date.now();
    const { resources, token } = lease;
    const transaction = this.#client.transaction();
    for (const path of pathsOf(resources)) transaction.when(path, { czxid: token });
    const data = dataOf(durationMs);
    for (const path of pathsOf(resources)) {
      // A znode's TTL cannot be changed, so a different duration requires recreating the znode.
      if (durationMs === lease.durationMs) transaction.set(path, data);
      else transaction.delete(path).create(path, data, { mode: 'ttl', ttlMs: durationMs });
    }
    const { branch, zxid } = await transaction.commit({ timeoutMs: Math.max(1, Math.floor(withinMs)) });
    if (branch === 'else') throw new Taken(`The lock on "${resources.join('", "')}" is no longer held.`);
    return { resources, token: durationMs === lease.durationMs ? token : zxid, durationMs, since };
  }

  /**
   * Releases those resources that are still held.
   *
   * @returns The number of resources that were released.
   */
  async release({ resources, token }: Pick<Lease, 'resources' | 'token'>): Promise<number> {
    const released = pathsOf(resources).map((path) => this.#remove(path, { czxid: token }));
    return (await Promise.all(released)).filter((isReleased) => isReleased).length;
  }

  /** Makes one attempt to acquire. On failure, `taken` is a path that another client holds. */
  async #tryTake(paths: readonly string[], durationMs: number): Promise<{ token: bigint; taken: string | undefined }> {
    const data = dataOf(durationMs);
    const transaction = this.#client.transaction();
    for (const path of paths) transaction.when(path, { exists: false });
    for (const path of paths) transaction.create(path, data, { mode: 'ttl', ttlMs: durationMs });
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
        return this.#tryTake(paths, durationMs);
      }
      if (isZklError(error) && error.outcome === 'unknown') {
        for (const path of paths) this.#remove(path, { value: data }).catch(() => undefined);
      }
      throw error;
    }
  }

  /** Waits until the resource is released, its lease is overdue, or `waitMs` has passed. */
  async #untilFree(path: string, waitMs: number): Promise<void> {
    let node;
    try {
      node = await this.#client.get(path);
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return;
      throw error;
    }
    const { mzxid } = node.stat;
    const overMs = this.#seenSince(path, mzxid) + Number.parseInt(node.text(), 10) - performance.now();
    if (overMs <= 0) {
      await this.#remove(path, { mzxid });
      return;
    }
    using limit = joinSignals([], Math.min(overMs, waitMs));
    for await (const _ of this.#client.watch(path, { types: ['deleted'], from: node.zxid, signal: limit.signal }))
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
    return (await this.#client.transaction().when(path, condition).delete(path).commit()).branch === 'then';
  }
}

/** The data of a lease's znodes: the duration, and a UUID that identifies this attempt. */
function dataOf(durationMs: number): string {
  return `${durationMs} ${randomUUID()}`;
}

/**
 * The znode paths of the resources, without duplicates. Names are escaped, so they may contain
 * slashes.
 */
function pathsOf(resources: readonly string[]): string[] {
  return [...new Set(resources)].map((name) => PREFIX + encodeURIComponent(name));
}

function nameOf(path: string): string {
  return decodeURIComponent(path.slice(PREFIX.length));
}
