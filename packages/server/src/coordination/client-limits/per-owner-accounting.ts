import { reserveOf, type ErrorCode } from '@zkl/wire';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { clientMemory } from '../../options/memory-warnings.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { ANYONE } from '../../security/auth/caller.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { RequestCounts } from './request-counts.ts';

/** The limits that all clients share: the name that messages give to each, and its error code. */
const LIMITS = {
  connections: [
    'limits.connectionsMax or limits.connectionsPerAddressMax, or its memory limit for TLS',
    'TOO_MANY_CONNECTIONS',
  ],
  sessions: ['limits.sessionsMax', 'TOO_MANY_SESSIONS'],
  clientIds: ['the limit on client ids', 'TOO_MANY_CLIENTS'],
  watches: ['limits.watchesMax', 'TOO_MANY_WATCHES'],
  requests: ['limits.requestsInFlightMax', 'THROTTLED'],
  requestBytes: ['limits.requestBytesInFlightMax', 'THROTTLED'],
  memoryBytes: ['the memory budget for streams and watches', 'THROTTLED'],
  bufferedBytes: ['the memory budget for buffers', 'THROTTLED'],
} as const satisfies Record<string, readonly [string, ErrorCode]>;

export type SharedLimit = keyof typeof LIMITS;
export type Amounts = Record<SharedLimit, number>;

/** The sizes of the limits that depend on neither the replicated state nor the feature level. */
export function sharedLimits(limits: ServerOptions['limits']): Partial<Amounts> {
  return {
    connections: limits.connectionsMax,
    watches: limits.watchesMax,
    requests: limits.requestsInFlightMax,
    requestBytes: limits.requestBytesInFlightMax,
    ...clientMemory(),
  };
}

function noAmounts(): Amounts {
  return Object.fromEntries(Object.keys(LIMITS).map((limit) => [limit, 0])) as Amounts;
}

/** Who makes a request. The permit is undefined on a server without access control. */
export interface Client {
  readonly permit: Permit | undefined;
  readonly owner: Owner;
}

/** Beyond this many owners, addresses that hold nothing are forgotten, the oldest first. */
const OWNERS_KEPT = 1_024;
/** A refusal is logged if that limit has not refused the owner for this long. */
const QUIET_MS = 600_000;
/** How long a refusal is reported as current, and how long while its limit stays reached. */
const REFUSAL_CURRENT_MS = 10_000;
const REFUSAL_AT_LIMIT_MS = 300_000;

/**
 * Keeps one client from using up what all clients share. Whatever a client holds on this server is
 * charged to an owner: its caller, or its IP address for `anyone` and without a policy.
 *
 * One rule applies to every limit. Any owner may fill it. A tenth more is a reserve for the owners
 * that stay within a hundredth of the limit. Those within a quarter may use the first half of it.
 */
export class Owners {
  /** The size of each limit, without its reserve. */
  readonly max: Amounts;
  readonly total = noAmounts();
  readonly logger: Logger;
  readonly #owners = new Map<string, Owner>();
  #pruneAt = OWNERS_KEPT;

  constructor(max: Partial<Amounts>, logger: Logger) {
    this.max = { ...noAmounts(), ...max };
    this.logger = logger;
  }

  /**
   * What buffers may hold now. They never get the unused share of streams and watches, because the
   * buffers of closed connections stay in memory until the next garbage collection, and can take
   * twice as much again.
   */
  get bufferedBytesMax(): number {
    const { bufferedBytes: budget, memoryBytes } = this.max;
    return Math.max(0, budget - Math.max(memoryBytes, this.total.memoryBytes));
  }

  /** Returns a client's owner. Keep it only while something is charged to it. */
  of(permit: Permit | undefined, remoteAddress = permit?.origin.address ?? ''): Owner {
    const name = permit?.identity.caller.name ?? ANYONE;
    const caller = name === ANYONE ? '' : name;
    const address = caller === '' ? remoteAddress.replace(/^::ffff:(?=\d+\.)/, '') : '';
    return this.named(caller, address);
  }

  /** The same by a caller's name or an address, of which one is empty. */
  named(caller: string, address: string): Owner {
    // An address has no space, so it cannot be mistaken for a caller.
    const key = caller === '' ? address : ` ${caller}`;
    let owner = this.#owners.get(key);
    if (owner !== undefined) return owner;
    if (this.#owners.size >= this.#pruneAt) this.#prune();
    this.#owners.set(key, (owner = new Owner(this, caller, address)));
    return owner;
  }

  values(): IterableIterator<Owner> {
    return this.#owners.values();
  }

  /** The owner that holds the most of a limit. Undefined if nothing is charged to it. */
  largest(limit: SharedLimit): Owner | undefined {
    let largest: Owner | undefined;
    for (const owner of this.values()) if (owner.held[limit] > (largest?.held[limit] ?? 0)) largest = owner;
    return largest;
  }

  #prune(): void {
    for (const [key, { caller, held }] of this.#owners) {
      const isIdle = caller === '' && !Object.values(held).some(Boolean);
      if (isIdle && this.#owners.size > OWNERS_KEPT / 2) this.#owners.delete(key);
    }
    this.#pruneAt = Math.max(OWNERS_KEPT, 2 * this.#owners.size);
  }
}

interface LastRefusal {
  readonly atMs: number;
  /** The name of the limit in the message. */
  readonly name: string;
}

/** A caller or an IP address, and what it holds on this server. */
export class Owner {
  readonly table: Owners;
  /** Either the caller's name or the address is empty. */
  readonly caller: string;
  readonly address: string;
  readonly held = noAmounts();
  /** Its connections and calls that have buffers, starting with the one stalled the longest. */
  readonly buffering = new Set<{ evict(): void }>();
  /** ZooKeeper's watches count only as memory, and not towards `limits.watchesMax`. */
  zookeeperWatches = 0;
  readonly counts = new RequestCounts();
  /** How often a shared limit has refused this owner. */
  refusals = 0;
  readonly #lastRefusals: Partial<Record<SharedLimit, LastRefusal>> = {};
  #floodLoggedAtMs = -Infinity;

  constructor(table: Owners, caller: string, address: string) {
    this.table = table;
    this.caller = caller;
    this.address = address;
  }

  get name(): string {
    return this.caller === '' ? `address ${this.address}` : `caller ${this.caller}`;
  }

  /** Whether the owner, with `amount` more, holds so little that it may use the whole reserve. */
  mayUseReserve(limit: SharedLimit, amount: number): boolean {
    return this.held[limit] + amount <= Math.ceil(this.table.max[limit] / 100);
  }

  fits(limit: SharedLimit, amount: number): boolean {
    const max = this.table.max[limit];
    const total = this.table.total[limit] + amount;
    if (total <= max) return true;
    if (this.mayUseReserve(limit, amount)) return total <= max + reserveOf(max);
    return this.mayUseHalfReserve(limit, amount, total);
  }

  /** @param total - What all owners would hold with `amount` more. */
  mayUseHalfReserve(limit: SharedLimit, amount: number, total: number): boolean {
    const max = this.table.max[limit];
    return total <= max + reserveOf(max) / 2 && this.held[limit] + amount <= max / 4;
  }

  /** Charges `amount` even beyond the limit, or releases it if it is negative. */
  add(limit: SharedLimit, amount: number): void {
    this.held[limit] += amount;
    this.table.total[limit] += amount;
  }

  /** Logs that a connection is closed because of a flood, unless that was logged recently. */
  reportFlood(reason: string): void {
    const nowMs = performance.now();
    if (nowMs - this.#floodLoggedAtMs <= QUIET_MS) return;
    this.#floodLoggedAtMs = nowMs;
    this.table.logger.warn(
      { event: 'connection_flooded', owner: this.name, reason },
      `closing a connection of ${this.name}: ${reason}. Fix that client; deadlines that are too short also cause resets`,
    );
  }

  /** A limit that has just refused this owner, or that did so recently and is still reached. */
  currentRefusal(): { readonly owner: string; readonly limit: string; readonly largest: string } | undefined {
    const { total, max } = this.table;
    for (const [limit, { atMs, name }] of Object.entries(this.#lastRefusals) as [SharedLimit, LastRefusal][]) {
      const isReached = max[limit] > 0 && total[limit] >= max[limit];
      if (performance.now() - atMs > (isReached ? REFUSAL_AT_LIMIT_MS : REFUSAL_CURRENT_MS)) continue;
      return { owner: this.name, limit: name, largest: this.table.largest(limit)?.name ?? '' };
    }
    return undefined;
  }

  /** Counts a refusal and returns its failure. Only a caller with `observe` learns of others. */
  refuse(limit: SharedLimit, permit: Permit | undefined, name: string = LIMITS[limit][0]): Failure {
    const [, code] = LIMITS[limit];
    const nowMs = performance.now();
    const isFirst = nowMs - (this.#lastRefusals[limit]?.atMs ?? -Infinity) > QUIET_MS;
    this.#lastRefusals[limit] = { atMs: nowMs, name };
    this.refusals += 1;
    const mayObserve = permit?.allows({ method: 'Status', need: 'observe' }) ?? true;
    const largest = isFirst || mayObserve ? this.table.largest(limit) : undefined;
    const reason = `The server has reached ${name}`;
    const holder = largest === undefined ? '' : `, and ${largest.name} holds the most (${largest.held[limit]})`;
    const advice = 'Release what the client no longer needs, and try again.';
    if (isFirst) {
      this.table.logger.warn(
        { event: 'client_limited', owner: this.name, limit, held: this.held[limit], largest: largest?.name },
        `refusing requests of ${this.name}. ${reason}${holder}: see "zkl clients"`,
      );
    }
    const message = `${reason}${mayObserve ? holder : ''}. ${advice}`;
    return rejected(code, { message, hint: message });
  }
}
