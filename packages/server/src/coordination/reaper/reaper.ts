/**
 * While this server is the leader, the reaper deletes containers some time after their last child
 * was deleted, and TTL znodes within about 100 ms of their expiry.
 *
 * It only proposes deletions. Every server checks the conditions again when it applies one, which
 * makes these cases safe:
 *
 * - A child is created just before the deletion: the container is not empty, and is kept.
 * - A user writes to an implicit container just before the deletion: it is persistent, and is kept.
 * - A child is created just after it: the client gets `NO_NODE`. The SDK's recipes then recreate
 *   the parent znode.
 * - A child is created and deleted in between: the container is deleted although it was empty only
 *   briefly. That is allowed, because the delay is only an optimization.
 * - The leader changes: every server tracks the ages of writes, so the new leader continues the
 *   countdown. A restarted server knows no ages, and waits for the full delay again.
 *
 * A container in constant use would never be deleted, so its sequence numbers would eventually run
 * out and break a queue's order. Once it has used half of them, it is deleted as soon as it is
 * empty.
 */
import type { ExpiredNodeAnswer } from '@zkl/state-machine';
import type { NodeRef } from '@zkl/wire';

/** The functions with which the reaper finds znodes to delete and proposes their deletion. */
export interface ReaperDependencies {
  /** Returns containers that once had children and have been empty for the configured delay. */
  readonly emptyContainers: (limit: number) => readonly NodeRef[];
  /** True if the delay for empty containers is 0, so the reaper must check after every write. */
  readonly reapsAtOnce: boolean;
  readonly hasTtl: () => boolean;
  /** Returns childless TTL znodes that have not been modified for their TTL. */
  readonly expiredTtl: (limit: number) => readonly ExpiredNodeAnswer[];
  /**
   * Proposes deleting these containers, provided that they are still empty when the proposal is
   * applied. `done` is called once, when the proposal has been applied or has failed.
   */
  readonly reap: (nodes: readonly NodeRef[], done: (isApplied: boolean) => void) => void;
  /**
   * Proposes deleting a TTL znode, provided that it is unchanged when the proposal is applied.
   * `done` is called once, when the proposal has been applied or has failed.
   */
  readonly expire: (node: ExpiredNodeAnswer, done: (isApplied: boolean) => void) => void;
}

/** Maximum number of containers in one proposal, and of TTL znode deletions in flight. */
const REAP_MAX = 1_000;
/** How often containers are checked, and failed deletions are repeated. */
const PERIOD_MS = 1_000;
/** How often TTL znodes are checked, while any exist. Applications use them as leases. */
const TTL_PERIOD_MS = 50;

/** Periodically proposes the deletion of empty containers and expired TTL znodes, on the leader. */
export class Reaper {
  readonly #dependencies: ReaperDependencies;
  #timer: NodeJS.Timeout | undefined;
  #ttlTimer: NodeJS.Timeout | undefined;
  #checkScheduled = false;
  #reaping = false;
  /** The number of TTL znodes whose deletion has been proposed and has not completed. */
  #expiring = 0;
  #term = 0;

  constructor(dependencies: ReaperDependencies) {
    this.#dependencies = dependencies;
  }

  begin(): void {
    if (this.#timer !== undefined) return;
    this.#timer = setInterval(() => this.#lookForContainers(), PERIOD_MS);
    this.onApplied();
  }

  end(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#ttlTimer);
    this.#timer = this.#ttlTimer = undefined;
    this.#reaping = false;
    this.#expiring = 0;
    this.#term += 1;
  }

  /**
   * Called after writes are applied. If empty containers are deleted without delay, this schedules
   * a check for them, at most once per event loop iteration.
   */
  onApplied(): void {
    this.#scheduleTtl(TTL_PERIOD_MS);
    if (this.#timer === undefined || this.#checkScheduled || !this.#dependencies.reapsAtOnce) return;
    this.#checkScheduled = true;
    setImmediate(() => {
      this.#checkScheduled = false;
      this.#lookForContainers();
    });
  }

  #lookForContainers(): void {
    if (this.#timer === undefined || this.#reaping) return;
    const { emptyContainers, reap } = this.#dependencies;
    const nodes = emptyContainers(REAP_MAX);
    if (nodes.length === 0) return;
    const term = this.#term;
    this.#reaping = true;
    const mayBeMore = nodes.length === REAP_MAX;
    reap(nodes, (isApplied) => {
      if (term !== this.#term) return;
      this.#reaping = false;
      // If the proposal failed, the periodic check finds the same containers again.
      if (mayBeMore && isApplied) setImmediate(() => this.#lookForContainers());
    });
  }

  #scheduleTtl(delayMs: number): void {
    if (this.#timer === undefined || this.#expiring > 0 || !this.#dependencies.hasTtl()) return;
    this.#ttlTimer ??= setTimeout(() => this.#lookForTtl(), delayMs);
  }

  #lookForTtl(): void {
    this.#ttlTimer = undefined;
    const { expiredTtl, expire } = this.#dependencies;
    const nodes = expiredTtl(REAP_MAX);
    const term = this.#term;
    let delayMs = nodes.length === REAP_MAX ? 0 : TTL_PERIOD_MS;
    this.#expiring = nodes.length;
    if (nodes.length === 0) this.#scheduleTtl(delayMs);
    for (const node of nodes) {
      expire(node, (isApplied) => {
        if (term !== this.#term) return;
        this.#expiring -= 1;
        if (!isApplied) delayMs = PERIOD_MS;
        this.#scheduleTtl(delayMs);
      });
    }
  }
}
