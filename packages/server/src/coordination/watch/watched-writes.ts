import type { Zxid } from '@zkl/consensus';
import { CommandReader, decodeResult, readUtf8, zxidOfSetResult, type Result } from '@zkl/wire';
import type { DeliveryQueue } from './delivery-queue.js';

type Delivery = Pick<DeliveryQueue, 'limits' | 'isCongested' | 'wait' | 'watchedBytesOf'>;
type WhenApplied = (zxid: Zxid, done: () => void) => unknown;

/**
 * Makes the writers that cause a backlog of watch events wait for it, and nobody else. While this
 * server's delivery queue is congested, the response to a write with many watchers waits until the
 * clients in that queue were served. A client that does not read is not among them.
 *
 * The response waits, and not the proposal, because only the applied write shows who watches it.
 * That also slows a unary caller, and a writer on another server, whose window stays full.
 *
 * In each pass of the queue, a client's first events are free, so that a lock or a flag does not
 * wait even if everybody watches it.
 */
export class WatchedWrites {
  readonly #delivery: Delivery;
  readonly #whenApplied: WhenApplied;
  readonly #reader = new CommandReader();
  /** The limits on requests in flight and on forwarded writes also limit this set. */
  #held = new Set<() => void>();
  /** The free events of this pass, by client id. Writes without one count as one client. */
  readonly #freeBytes = new Map<string, number>();
  #allFreeBytes = 0;

  constructor(delivery: Delivery, whenApplied: WhenApplied) {
    this.#delivery = delivery;
    this.#whenApplied = whenApplied;
  }

  /** Calls `respond` once, at once or after a pass. A forwarded write's result is still encoded. */
  pace(operation: Uint8Array, result: Result | Uint8Array, respond: () => void): void {
    const zxid = this.#delivery.isCongested ? zxidOf(result) : undefined;
    if (zxid === undefined) return respond();
    this.#held.add(respond);
    this.#delivery.wait(this.flush);
    return void this.#whenApplied(zxid, () => {
      if (this.#takeFree(operation, zxid) && this.#held.delete(respond)) respond();
    });
  }

  /** Sends the held responses. Call it before a change of leader makes their outcome unknown. */
  readonly flush = (): void => {
    const held = this.#held;
    this.#held = new Set();
    this.#freeBytes.clear();
    this.#allFreeBytes = 0;
    for (const respond of held) respond();
  };

  #takeFree(operation: Uint8Array, zxid: Zxid): boolean {
    const { limits } = this.#delivery;
    const bytes = this.#delivery.watchedBytesOf(zxid.counter);
    if (bytes === 0) return true;
    const client = this.#clientOf(operation);
    const ownBytes = bytes + (this.#freeBytes.get(client) ?? 0);
    if (ownBytes > limits.freeBytes || this.#allFreeBytes + bytes > limits.backlogBytesPause) return false;
    this.#freeBytes.set(client, ownBytes);
    this.#allFreeBytes += bytes;
    return true;
  }

  #clientOf(operation: Uint8Array): string {
    const reader = this.#reader;
    const hasClient = reader.read(operation, 0, operation.length) && reader.hasWriteId;
    return hasClient ? readUtf8(operation, reader.clientStart, reader.clientEnd) : '';
  }
}

function zxidOf(result: Result | Uint8Array): Zxid | undefined {
  return ArrayBuffer.isView(result) ? (zxidOfSetResult(result) ?? decodeResult(result)?.zxid) : result.zxid;
}
