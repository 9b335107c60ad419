/**
 * Resources that one holder has for a time: the keys of a Redis lock as znodes.
 *
 * Guarantees: all resources of a lease are taken in one transaction, or none is. Nobody else gets
 * one of them before its time has passed since it was taken or extended, also when its holder is
 * cut off. The token grows from each holder of a resource to the next.
 *
 * Each znode has a time to live, and its data begin with that time. The cluster removes it within a
 * second of its time, but it may take minutes after its servers were restarted. So those who wait
 * count as well, from when they first saw it.
 */
import { randomUUID } from 'node:crypto';
import { isZklError, type Client, type Transaction } from '@zkl/client-sdk';
import { joinSignals } from '@zkl/client-sdk/signals';

/** The folder of all leases. It stays, so that taking one is a single write. */
const FOLDER = '/redlock';
const PREFIX = `${FOLDER}/lock-`;
/** Resources that were found taken, of which is remembered since when. */
const SEEN_MAX = 10_000;

/** What a holder has. */
export interface Lease {
  readonly resources: readonly string[];
  /** The zxid that took all of the resources. */
  readonly token: bigint;
  /** For how long, from each extension on. Undefined when another process took it. */
  readonly durationMs: number | undefined;
}

/** One that was just taken or extended. */
export interface FreshLease extends Lease {
  /** When the cluster was asked for it, as from `Date.now()`: its time began then or later. */
  readonly since: number;
}

/** Somebody else has a resource. */
export class Taken extends Error {
  override readonly name = 'Taken';
}

type LeaseClient = Pick<Client, 'create' | 'get' | 'transaction' | 'watch'>;

export class Leases {
  readonly #client: LeaseClient;
  /** The state in which a resource was found taken, and since when it is known here. */
  readonly #seen = new Map<string, { readonly mzxid: bigint; readonly at: number }>();

  constructor(client: LeaseClient) {
    this.#client = client;
  }

  /**
   * Takes resources, and waits for them if it has to.
   *
   * @throws {@link Taken} when they were not free within `waitMs`; {@link ZklError}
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
   * Lets the time begin anew.
   *
   * @param withinMs - How long the cluster may take.
   * @throws {@link Taken} when it is no longer held; {@link ZklError}
   */
  async extend(lease: Lease, durationMs: number, withinMs: number): Promise<FreshLease> {
    const since = Date.now();
    const { resources, token } = lease;
    const transaction = this.#client.transaction();
    for (const path of pathsOf(resources)) transaction.when(path, { czxid: token });
    const data = dataOf(durationMs);
    for (const path of pathsOf(resources)) {
      // Nothing can change the time to live of a znode.
      if (durationMs === lease.durationMs) transaction.set(path, data);
      else transaction.delete(path).create(path, data, { mode: 'ttl', ttlMs: durationMs });
    }
    const { branch, zxid } = await transaction.commit({ timeoutMs: Math.max(1, Math.floor(withinMs)) });
    if (branch === 'else') throw new Taken(`The lock on "${resources.join('", "')}" is no longer held.`);
    return { resources, token: durationMs === lease.durationMs ? token : zxid, durationMs, since };
  }

  /**
   * Gives back what is still held.
   *
   * @returns How many of the resources that were.
   */
  async release({ resources, token }: Pick<Lease, 'resources' | 'token'>): Promise<number> {
    const released = pathsOf(resources).map((path) => this.#remove(path, { czxid: token }));
    return (await Promise.all(released)).filter((isReleased) => isReleased).length;
  }

  /** `taken`: one of the paths that somebody else has. */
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

  /** Waits until a resource was given back, its time is over, or the wait is. */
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

/** How long it is held, and something that no other try has. */
function dataOf(durationMs: number): string {
  return `${durationMs} ${randomUUID()}`;
}

/** The znode of each resource, once. A resource may have any name, also one with a slash. */
function pathsOf(resources: readonly string[]): string[] {
  return [...new Set(resources)].map((name) => PREFIX + encodeURIComponent(name));
}

function nameOf(path: string): string {
  return decodeURIComponent(path.slice(PREFIX.length));
}
