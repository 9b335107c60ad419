import type { Zxid } from '@zkl/consensus';
import {
  CommandReader,
  decodeResult,
  KIND_MASK,
  KIND_SESSION_CLOSE,
  readUtf8,
  tagOf,
  zxidOfSetResult,
  type Result,
} from '@zkl/wire';
import type { DeliveryQueue, WriteEvents } from './delivery-queue.ts';

type Delivery = Pick<DeliveryQueue, 'limits' | 'isCongested' | 'wait' | 'eventsOf'>;
type WhenApplied = (zxid: Zxid, done: () => void) => unknown;

/** What one client has caused in the current pass. */
interface Usage {
  /** The free events of its writes with many watchers, each counted once. */
  freeBytes: number;
  /** The events of its writes with few watchers, counted for each watch. */
  sentBytes: number;
  readonly held: (() => void)[];
}

/**
 * In one pass, a client's writes with few watchers may send this many times `freeBytes`. Without a
 * limit, a pipeline of them would outrun a few hundred watchers.
 */
const SENT_BYTES_FACTOR = 128;

/**
 * Makes the writers that cause a backlog of watch events wait for it, and nobody else. While the
 * leader's delivery queue is congested, the response to a write with many watchers waits until the
 * clients in that queue were served. A client that does not read is not among them.
 *
 * The response waits, and not the proposal, because only the applied write shows who watches it.
 * That also slows a unary caller, and a writer on another server, whose window stays full.
 * Other servers hold no response: they cannot slow down all writers, so one of their passes can
 * outlast every deadline.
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
  /** By client id. Writes without one count as one client. */
  readonly #usage = new Map<string, Usage>();
  #allFreeBytes = 0;

  constructor(delivery: Delivery, whenApplied: WhenApplied) {
    this.#delivery = delivery;
    this.#whenApplied = whenApplied;
  }

  /** Calls `respond` once, at once or after a pass. A forwarded write's result is still encoded. */
  pace(operation: Uint8Array, result: Result | Uint8Array, respond: () => void): void {
    const zxid = this.#delivery.isCongested || this.#held.size > 0 ? zxidOf(result) : undefined;
    if (zxid === undefined) return respond();
    this.#held.add(respond);
    this.#delivery.wait(this.flush);
    return void this.#whenApplied(zxid, () => {
      if (this.#held.has(respond)) this.#onApplied(operation, zxid, respond);
    });
  }

  /** Sends the held responses. Call it before a change of leader makes their outcome unknown. */
  readonly flush = (): void => {
    const held = this.#held;
    this.#held = new Set();
    this.#usage.clear();
    this.#allFreeBytes = 0;
    for (const respond of held) respond();
  };

  #onApplied(operation: Uint8Array, zxid: Zxid, respond: () => void): void {
    const events = this.#delivery.eventsOf(zxid.counter);
    if ((tagOf(operation) & KIND_MASK) === KIND_SESSION_CLOSE) this.#releaseClient(this.#clientOf(operation));
    else if (events !== undefined) {
      const usage = this.#usageOf(this.#clientOf(operation));
      if (!this.#takeFree(usage, events)) return void usage.held.push(respond);
    }
    return this.#release(respond);
  }

  /** The stream of a closed session is ended within a second, which would lose held responses. */
  #releaseClient(client: string): void {
    if (client !== '') for (const respond of this.#usage.get(client)?.held.splice(0) ?? []) this.#release(respond);
  }

  #release(respond: () => void): void {
    if (this.#held.delete(respond)) respond();
  }

  #takeFree(usage: Usage, { bytes, sentBytes }: Readonly<WriteEvents>): boolean {
    const { freeBytes, backlogBytesPause } = this.#delivery.limits;
    if (sentBytes <= freeBytes) return (usage.sentBytes += sentBytes) <= SENT_BYTES_FACTOR * freeBytes;
    if (usage.freeBytes + bytes > freeBytes || this.#allFreeBytes + bytes > backlogBytesPause) return false;
    usage.freeBytes += bytes;
    this.#allFreeBytes += bytes;
    return true;
  }

  #usageOf(client: string): Usage {
    let usage = this.#usage.get(client);
    if (usage === undefined) this.#usage.set(client, (usage = { freeBytes: 0, sentBytes: 0, held: [] }));
    return usage;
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
