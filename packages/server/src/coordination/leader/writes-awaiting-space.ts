import { CommandReader, IS_ORDERED, readUtf8, tagOf } from '@zkl/wire';
import type { ProposalReply } from '../../base/proposal-reply.ts';
import type { Fit } from './data-limit.ts';

type Done = (reply: ProposalReply) => void;

/** Proposes a write if it fits. `isDrained` says that no client's write is pending. */
export type Offer = (operation: Uint8Array, done: Done, isDrained: boolean) => Fit;

interface Write {
  readonly operation: Uint8Array;
  readonly done: Done;
  /** The client id, if the write must follow that client's earlier writes. */
  readonly client: string | undefined;
}

/**
 * Holds the writes that the data size limit cannot accept yet, so that pending writes never cause
 * a rejection. They are checked again after a barrier, which is a committed no-op:
 *
 * - A write that is `full` may follow a pending delete. It may also be the retry of an attempt in
 *   flight, and must then get that attempt's result. It is rejected only if it is still `full`.
 * - While a write is `unsure`, all new writes wait too. Nothing is pending after the barrier, so
 *   each round decides at least one write. Those that need no space wait only for that round.
 * - An ordered write waits behind those of its client, because it would fail with OUT_OF_ORDER.
 *
 * The servers' limits on requests in flight bound the queue.
 */
export class WaitingWrites {
  readonly #offer: Offer;
  readonly #barrier: (done: Done) => void;
  readonly #reader = new CommandReader();
  #writes: Write[] = [];
  /** The clients of those writes. */
  readonly #clients = new Set<string>();
  #isDraining = false;
  #hasBarrier = false;

  constructor(offer: Offer, barrier: (done: Done) => void) {
    this.#offer = offer;
    this.#barrier = barrier;
  }

  submit(operation: Uint8Array, done: Done): void {
    const isBehind = this.#isDraining || (this.#clients.size > 0 && this.#isWaiting(this.#clientOf(operation)));
    const fit = isBehind ? undefined : this.#offer(operation, done, false);
    if (fit !== 'fits') this.#add({ operation, done, client: this.#clientOf(operation) }, fit);
  }

  #add(write: Write, fit: Fit | undefined): void {
    this.#writes.push(write);
    if (write.client !== undefined) this.#clients.add(write.client);
    if (fit === 'unsure') this.#isDraining = true;
    if (this.#hasBarrier) return;
    this.#hasBarrier = true;
    setImmediate(() => {
      const [count, isDrained] = [this.#writes.length, this.#isDraining];
      this.#barrier((reply) => this.#onBarrier(reply, count, isDrained));
    });
  }

  /** @param count - How many of the writes were waiting before the barrier was proposed. */
  #onBarrier(reply: ProposalReply, count: number, isDrained: boolean): void {
    const writes = this.#writes;
    this.#writes = [];
    this.#clients.clear();
    this.#isDraining = this.#hasBarrier = false;
    if (reply.kind !== 'applied') {
      for (const { done } of writes) done(reply);
      return;
    }
    /** Per client: whether a write was proposed in this round, before any was refused. */
    const earlier = new Map<string | undefined, 'proposed' | 'refused'>();
    const refused: Done[] = [];
    let isFirst = isDrained;
    for (const [at, write] of writes.entries()) {
      const { operation, done, client } = write;
      const fit = this.#isWaiting(client) ? undefined : this.#offer(operation, done, isFirst);
      if (fit === 'fits') {
        isFirst = false;
        if (client !== undefined && !earlier.has(client)) earlier.set(client, 'proposed');
      } else if (fit === 'full' && at < count && earlier.get(client) !== 'proposed') {
        // After a proposed write of its client, which may free space, it waits for another round.
        refused.push(done);
        earlier.set(client, 'refused');
      } else this.#add(write, fit);
    }
    // A callback may submit a write, which must not overtake those above.
    for (const done of refused) done({ kind: 'refused', reason: 'memoryFull' });
  }

  #isWaiting(client: string | undefined): boolean {
    return client !== undefined && this.#clients.has(client);
  }

  #clientOf(operation: Uint8Array): string | undefined {
    const reader = this.#reader;
    if ((tagOf(operation) & IS_ORDERED) === 0 || !reader.read(operation, 0, operation.length)) return undefined;
    return readUtf8(operation, reader.clientStart, reader.clientEnd);
  }
}
