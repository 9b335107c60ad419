import { weightOfAll } from '../core/block.ts';
import type { Envelope, PersistBatch } from '../core/core-io.ts';
import type { LogStore, LogWrite } from './ports.ts';
import { asError, codeOf } from './as-error.ts';

/**
 * The maximum size of one group commit. A learner that is catching up acknowledges each group, so
 * its leader sees progress even if the disk is slow, and no write waits behind a very long one.
 */
const GROUP_BYTES_MAX = 4 << 20;

export interface PersisterEvents {
  /** Called when these batches of log writes have become durable. */
  onPersisted(batches: readonly PersistBatch[]): void;
  /**
   * Called when the disk becomes full (true) or has space again (false). Queued batches are kept.
   */
  onDiskFull(full: boolean): void;
  onFatal(error: Error): void;
}

/**
 * Writes batches to the log store with group commit: one write runs at a time, and the batches that
 * arrive meanwhile form the next. A failed write is never retried, unless the store rejected it
 * with DISK_FULL and so wrote nothing.
 */
export class Persister {
  readonly #store: LogStore;
  readonly #events: PersisterEvents;
  readonly #queue: PersistBatch[] = [];
  #busy = false;
  #held = false;
  #diskFull = false;
  #failed = false;
  #idle: (() => void)[] = [];

  constructor(store: LogStore, events: PersisterEvents) {
    this.#store = store;
    this.#events = events;
  }

  /** Whether a write to the log store is in progress. */
  get isBusy(): boolean {
    return this.#busy;
  }

  add(batch: PersistBatch): void {
    this.#queue.push(batch);
    this.#flush();
  }

  /** Retries the write that was rejected because the disk was full. */
  retry(): void {
    if (this.#diskFull && !this.#busy) this.#flush(true);
  }

  /**
   * Suspends writing until `resume`, and resolves when the write in progress, if any, has ended.
   */
  async hold(): Promise<void> {
    this.#held = true;
    if (this.#busy) await new Promise<void>((resolve) => this.#idle.push(resolve));
  }

  resume(): void {
    this.#held = false;
    this.#flush();
  }

  /** Resolves when all queued batches are durable, or writing has stopped. */
  async drain(): Promise<void> {
    while (this.#busy && !this.#failed) await new Promise<void>((resolve) => this.#idle.push(resolve));
  }

  #flush(again = false): void {
    if (this.#busy || this.#held || this.#failed || this.#queue.length === 0) return;
    if (this.#diskFull && !again) return;
    const batches = this.#takeGroup();
    this.#busy = true;
    this.#store.write(mergeBatches(batches)).then(
      () => this.#onWritten(batches),
      (error: unknown) => this.#onFailed(batches, error),
    );
  }

  /**
   * Takes as many batches as one write can hold. A write truncates first and stores the hard state
   * last, so a truncation starts a new group and a hard state ends one.
   */
  #takeGroup(): PersistBatch[] {
    let size = 1;
    let bytes = weightOfAll(this.#queue[0]!.blocks);
    while (size < this.#queue.length) {
      bytes += weightOfAll(this.#queue[size]!.blocks);
      if (bytes > GROUP_BYTES_MAX) break;
      if (this.#queue[size - 1]!.hardState !== undefined || this.#queue[size]!.truncateTo !== undefined) break;
      size++;
    }
    return this.#queue.splice(0, size);
  }

  #onWritten(batches: readonly PersistBatch[]): void {
    this.#busy = false;
    this.#setDiskFull(false);
    this.#events.onPersisted(batches);
    this.#flush();
    this.#wakeIdle();
  }

  #onFailed(batches: PersistBatch[], error: unknown): void {
    this.#busy = false;
    if (codeOf(error) === 'DISK_FULL') {
      this.#queue.unshift(...batches);
      this.#setDiskFull(true);
    } else {
      this.#failed = true;
      this.#events.onFatal(asError(error));
    }
    this.#wakeIdle();
  }

  #setDiskFull(full: boolean): void {
    if (this.#diskFull === full) return;
    this.#diskFull = full;
    this.#events.onDiskFull(full);
  }

  #wakeIdle(): void {
    if (this.#busy) return;
    const idle = this.#idle;
    this.#idle = [];
    for (const resolve of idle) resolve();
  }
}

function mergeBatches(batches: readonly PersistBatch[]): LogWrite {
  if (batches.length === 1) return batches[0]!;
  const last = batches[batches.length - 1]!;
  return {
    truncateTo: batches[0]!.truncateTo,
    blocks: batches.flatMap((batch) => batch.blocks as PersistBatch['blocks'][number][]),
    hardState: last.hardState,
    repaired: batches.some((batch) => batch.repaired),
  };
}

/**
 * Returns the messages that were waiting for these batches to be durable. Acks are cumulative, so
 * only the last one to each leader is kept.
 */
export function releasedBy(batches: readonly PersistBatch[]): Envelope[] {
  const released = batches.flatMap((batch) => batch.release as Envelope[]);
  if (released.length < 2) return released;
  const lastAcks = new Map(released.filter(({ message }) => message.kind === 'ack').map((ack) => [ack.to, ack]));
  return released.filter((envelope) => envelope.message.kind !== 'ack' || lastAcks.get(envelope.to) === envelope);
}
