import type { ConsensusCore } from '../../core/consensus-core.ts';
import type { NodeLimits, NodeOptions } from '../options.ts';
import { joinOperations } from '../block-payload-codec.ts';
import type { Done, PendingWrites } from './pending-writes.ts';
import { checkBytes } from '../argument-checks.ts';
import { NO_BUDGET, type WorkBudget } from '../apply-work-budget.ts';
import { WriteQueue } from './write-queue.ts';

/** What a `Proposer` needs from its node. */
export interface ProposerDependencies<R> extends Pick<NodeOptions<R>, 'clock' | 'firstWrite'> {
  readonly limits: NodeLimits;
  readonly budget: WorkBudget;
  /** Takes the writes once they are proposed. */
  readonly pending: PendingWrites<R>;
  /** Whether this server has been asked to stop, or to transfer its leadership. */
  readonly isLeaving: () => boolean;
}

/** Queues the submitted writes, and decides which of them are proposed in a turn. */
export class Proposer<R> {
  readonly #dependencies: ProposerDependencies<R>;
  readonly #writes = new WriteQueue<R>();

  constructor(dependencies: ProposerDependencies<R>) {
    this.#dependencies = dependencies;
  }

  get hasQueued(): boolean {
    return this.#writes.count > 0;
  }

  /** The total size of the writes that were accepted but are not applied yet. */
  get bytes(): number {
    return this.#dependencies.pending.bytes + this.#writes.bytes;
  }

  /** The work that may be proposed now. A leader that is asked to step down proposes all first. */
  get #freeWork(): number {
    const { isLeaving, budget, pending } = this.#dependencies;
    return isLeaving() ? Infinity : budget.pendingMax - pending.work;
  }

  /** Whether the limits on pending writes allow one more of this size. */
  hasSpace(bytes: number): boolean {
    const { limits, pending } = this.#dependencies;
    return this.bytes + bytes <= limits.pendingBytesMax && pending.count + this.#writes.count < limits.pendingWritesMax;
  }

  push(operation: Uint8Array, done: Done<R>): void {
    this.#writes.push(operation, done);
  }

  /** Whether `propose` would take a queued write. */
  mayPropose(core: ConsensusCore | undefined): boolean {
    return this.hasQueued && this.#freeWork > 0 && (core?.proposableBytes ?? 0) > 0;
  }

  /** Hands the core as many queued writes as the links, disks and state machines can take. */
  propose(core: ConsensusCore): void {
    const { clock, limits, budget, pending } = this.#dependencies;
    const timeMs = clock.wallMs();
    if (core.beginsHistory) this.#proposeFirst(core, timeMs);
    if (!this.hasQueued) return;
    const { proposableBytes } = core;
    // Only a serving leader limits the bytes. Any other server must reject all its writes at once:
    // a session's expiry that stayed in the queue could be applied in a later term.
    const batches =
      proposableBytes === Infinity
        ? this.#writes.take(limits.blockBytesMax, Infinity, NO_BUDGET, Infinity)
        : this.#writes.take(limits.blockBytesMax, proposableBytes, budget, this.#freeWork);
    for (const { dones, payload, bytes, work } of batches) {
      const ticket = pending.add(dones, bytes, work);
      core.step({ kind: 'propose', ticket, count: dones.length, payload, timeMs });
    }
  }

  /** Rejects all queued writes because the node is stopping. */
  refuseAll(): void {
    this.#writes.refuseAll();
  }

  /**
   * Proposes `firstWrite` ahead of the queued writes, so that it is the first entry in the log of a
   * new cluster.
   */
  #proposeFirst(core: ConsensusCore, timeMs: number): void {
    const operation = this.#dependencies.firstWrite?.();
    if (operation === undefined) return;
    checkBytes(operation, 'The result of firstWrite()');
    const ticket = this.#dependencies.pending.add([() => undefined], operation.byteLength);
    const payload = joinOperations([operation], operation.byteLength);
    core.step({ kind: 'propose', ticket, count: 1, payload, timeMs });
  }
}
