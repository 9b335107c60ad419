/**
 * Removes what nobody needs any more, while this server leads: containers some time after their
 * last child went, TTL nodes within about a second of their time.
 *
 * It only proposes. Whether a node may go is decided again when the proposal is applied, by every
 * server alike. So this is what may come between, and why it does no harm:
 *
 * - A child comes, in the write before the reap: the container is not empty, and stays.
 * - A child comes in the write after it: there is no parent, and the client hears `NO_NODE`. The
 *   recipes make the folder again, and those of release 0.1 do so, too.
 * - A child comes and goes: the container is empty for a moment only, and is removed all the same.
 *   That is as before there was a time to wait.
 * - The leader changes: every server keeps the ages of writes, so the next one goes on where this
 *   one was. After a restart it knows none, and waits for the full time once more.
 * - A leader of release 0.1 removes containers at once. The time saves writes, and is no promise:
 *   nothing may depend on an empty container being there.
 * - A container that is used again and again is never removed, so the numbers of its sequential
 *   children would run out at last, and a queue would lose its order. One that has used half of
 *   them goes as soon as it is empty.
 */
import type { ExpiredNodeAnswer } from '@zkl/state-machine';
import type { NodeRef } from '@zkl/wire';

/** What the reaper needs of the rest of the server. */
export interface ReaperDependencies {
  /** Containers that had children, and have none for long enough. */
  readonly emptyContainers: (limit: number) => readonly NodeRef[];
  /** Containers need not be empty for any time. So each write may bring some. */
  readonly reapsAtOnce: boolean;
  /** TTL nodes without children that were not modified for their time. */
  readonly expiredTtl: (limit: number) => readonly ExpiredNodeAnswer[];
  /**
   * Proposes that containers are removed, if they are still empty when it is applied. `done` is
   * called once, when it was applied or will not be.
   */
  readonly reap: (nodes: readonly NodeRef[], done: (isApplied: boolean) => void) => void;
  /**
   * Proposes that a TTL node is removed, if it is still as it was found when that is applied.
   * `done` is
   * called once, too.
   */
  readonly expire: (node: ExpiredNodeAnswer, done: () => void) => void;
}

/** Nodes in one proposal, or in proposals under way at a time. */
const REAP_MAX = 1_000;
const PERIOD_MS = 1_000;

/** See the header of this file. */
export class Reaper {
  readonly #dependencies: ReaperDependencies;
  #timer: NodeJS.Timeout | undefined;
  #lookDue = false;
  #reaping = false;
  /** TTL nodes that are proposed to be removed. */
  #expiring = 0;
  #term = 0;

  constructor(dependencies: ReaperDependencies) {
    this.#dependencies = dependencies;
  }

  begin(): void {
    if (this.#timer !== undefined) return;
    this.#timer = setInterval(() => {
      this.#lookForContainers();
      this.#lookForTtl();
    }, PERIOD_MS);
    this.onApplied();
  }

  end(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#reaping = false;
    this.#expiring = 0;
    this.#term += 1;
  }

  /** Writes were applied: a container may have become empty. Looked for once a turn. */
  onApplied(): void {
    if (this.#timer === undefined || this.#lookDue || !this.#dependencies.reapsAtOnce) return;
    this.#lookDue = true;
    setImmediate(() => {
      this.#lookDue = false;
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
      // What was refused is found again by the timer.
      if (mayBeMore && isApplied) setImmediate(() => this.#lookForContainers());
    });
  }

  #lookForTtl(): void {
    if (this.#timer === undefined || this.#expiring > 0) return;
    const { expiredTtl, expire } = this.#dependencies;
    const nodes = expiredTtl(REAP_MAX);
    const term = this.#term;
    const mayBeMore = nodes.length === REAP_MAX;
    this.#expiring = nodes.length;
    for (const node of nodes) {
      expire(node, () => {
        if (term !== this.#term) return;
        this.#expiring -= 1;
        if (this.#expiring === 0 && mayBeMore) setImmediate(() => this.#lookForTtl());
      });
    }
  }
}
