import type { Block } from './block.ts';
import { endsAfter } from './block.ts';
import type { Envelope, PersistBatch, Ready, RefusalReason, Status } from './core-io.ts';
import type { Message } from './messages.ts';
import type { ServerId } from './server-id.ts';
import type { Zxid } from './zxid.ts';

type List<K extends keyof Ready> = Ready[K] extends readonly (infer T)[] ? T[] : never;

/** A shared empty list. It is not frozen, because V8 iterates over frozen arrays slowly. */
const NONE: readonly never[] = [];

/** Collects the messages and disk writes that the core produces, until `takeReady` returns them. */
export class Outbox {
  #send: Envelope[] = [];
  #release: Envelope[] = [];
  #blocks: Block[] = [];
  #truncateTo: Zxid | undefined;
  #hardState: PersistBatch['hardState'];
  #repaired = false;
  #dirty = false;
  #batch = 1;

  assigned: List<'assigned'> = [];
  refused: List<'refused'> = [];
  changes: List<'changes'> = [];
  transfers: List<'transfers'> = [];
  reads: List<'reads'> = [];
  readHistory: List<'readHistory'> = [];
  sendSnapshot: List<'sendSnapshot'> = [];

  send(to: ServerId, message: Message): void {
    this.#send.push({ to, message });
  }

  /** Queues a message to be sent once all disk writes requested so far are durable. */
  release(to: ServerId, message: Message): void {
    this.#release.push({ to, message });
    this.#dirty = true;
  }

  refuse(ticket: number, reason: RefusalReason): void {
    this.refused.push({ ticket, reason });
  }

  append(block: Block): void {
    this.#blocks.push(block);
    this.#dirty = true;
  }

  /** Truncates the log after `zxid`. Pending blocks that end after `zxid` are never written. */
  truncateTo(zxid: Zxid): void {
    const before = this.#blocks.length;
    while (this.#blocks.length > 0 && endsAfter(this.#blocks[this.#blocks.length - 1]!, zxid)) this.#blocks.pop();
    // If pending blocks remain, the truncation point is among them, so the disk needs no
    // truncation.
    if (before === 0 || this.#blocks.length === 0) this.#truncateTo = zxid;
    this.#dirty = true;
  }

  /** Queues the epochs for writing, and returns the number of the batch that will persist them. */
  hardState(state: { readonly acceptedEpoch: number; readonly currentEpoch: number }, repaired: boolean): number {
    this.#hardState = state;
    this.#repaired ||= repaired;
    this.#dirty = true;
    return this.#batch;
  }

  /** The number of the persist batch that is being collected. */
  get batch(): number {
    return this.#batch;
  }

  /**
   * Drops the messages that are waiting for the current persist batch, because their role has
   * ended. Otherwise an ack could cover blocks that the next role truncates in the same batch.
   */
  dropReleases(): void {
    this.#release = [];
  }

  /** Drops the pending blocks and truncation, because a snapshot has replaced the log. */
  dropBlocks(): void {
    this.#blocks = [];
    this.#truncateTo = undefined;
  }

  takeSend(): readonly Envelope[] {
    if (this.#send.length === 0) return NONE;
    const send = this.#send;
    this.#send = [];
    return send;
  }

  takePersist(): PersistBatch | undefined {
    if (!this.#dirty) return undefined;
    const batch: PersistBatch = {
      batch: this.#batch++,
      truncateTo: this.#truncateTo,
      blocks: this.#blocks,
      hardState: this.#hardState,
      repaired: this.#repaired,
      release: this.#release,
    };
    this.#truncateTo = undefined;
    this.#blocks = [];
    this.#hardState = undefined;
    this.#repaired = false;
    this.#release = [];
    this.#dirty = false;
    return batch;
  }

  /** Removes and returns the messages and disk writes that the core has produced. */
  takeReady(status: Status | undefined, committed: Zxid | undefined, retired: boolean): Ready {
    const { assigned, refused, changes, transfers, reads, readHistory, sendSnapshot } = this;
    // These lists are usually empty, so allocate a new one only if the old one is handed out.
    if (assigned.length > 0) this.assigned = [];
    if (refused.length > 0) this.refused = [];
    if (changes.length > 0) this.changes = [];
    if (transfers.length > 0) this.transfers = [];
    if (reads.length > 0) this.reads = [];
    if (readHistory.length > 0) this.readHistory = [];
    if (sendSnapshot.length > 0) this.sendSnapshot = [];
    return {
      status,
      send: this.takeSend(),
      persist: this.takePersist(),
      committed,
      retired,
      assigned: assigned.length > 0 ? assigned : NONE,
      refused: refused.length > 0 ? refused : NONE,
      changes: changes.length > 0 ? changes : NONE,
      transfers: transfers.length > 0 ? transfers : NONE,
      reads: reads.length > 0 ? reads : NONE,
      readHistory: readHistory.length > 0 ? readHistory : NONE,
      sendSnapshot: sendSnapshot.length > 0 ? sendSnapshot : NONE,
    };
  }
}
