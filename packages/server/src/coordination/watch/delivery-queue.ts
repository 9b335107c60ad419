/** The limits on the watch events of all clients together. */
export interface DeliveryLimits {
  /** The work of one turn of the event loop, as bytes sent. The last send may exceed it. */
  readonly turnBytes: number;
  /** The approximate size of the changes that are handed to each watch at once. */
  readonly roundBytes: number;
  /** Above this backlog, writes are delayed until the waiting clients were served. */
  readonly backlogBytesPause: number;
  /** With this backlog, waiting clients get no more events, and catch up from the history. */
  readonly backlogBytesMax: number;
  /** The same for the events of one waiting client. */
  readonly waitingBytesMax: number;
  /** What small messages that overtake the queue may add to `turnBytes`. */
  readonly overtakingBytes: number;
}

/** The production limits. A turn takes about 20 ms. */
export const DELIVERY_LIMITS: DeliveryLimits = {
  turnBytes: 8 * 1024 * 1024,
  roundBytes: 64 * 1024,
  backlogBytesPause: 128 * 1024,
  backlogBytesMax: 64 * 1024 * 1024,
  waitingBytesMax: 2 * 1024 * 1024,
  overtakingBytes: 1024 * 1024,
};

/** The size of all events encoded so far, and of those that are not for a catch-up. */
interface Encoded {
  readonly bytes: number;
  readonly liveBytes: number;
}

/** A write to a socket takes about as long as sending this many more bytes. */
const SEND_BYTES = 8 * 1024;

/**
 * Spreads the sending of watch events over turns of the event loop, for all protocols, first come,
 * first served. A client that waits here holds only references to events, which are encoded once
 * and no longer depend on the change history.
 *
 * The *backlog* is the size of the events that were encoded since the first client in the queue
 * began to wait. It bounds the memory that waiting adds, however many clients share those events.
 */
export class DeliveryQueue {
  readonly limits: DeliveryLimits;
  /** Each task, with the time and the value of `#encoded` when it began to wait. */
  readonly #waiting = new Map<() => void, { readonly sinceMs: number; readonly encoded: Encoded }>();
  #encoded: Encoded = { bytes: 0, liveBytes: 0 };
  #backlogStart = this.#encoded;
  #usedBytes = 0;
  #overtakingBytes = 0;
  #isTurnDue = false;

  constructor(limits: Partial<DeliveryLimits> = {}) {
    this.limits = { ...DELIVERY_LIMITS, ...limits };
  }

  /** False if a client with events must `wait`. */
  get maySend(): boolean {
    return this.#waiting.size === 0 && this.#usedBytes < this.limits.turnBytes;
  }

  /**
   * Lets a few small messages of each turn be sent although `maySend` is false, so that the event
   * of a lock or a flag does not wait for a fleet's large ones. After true, the caller must send.
   */
  tryOvertake(bytes: number): boolean {
    const total = this.#overtakingBytes + SEND_BYTES + bytes;
    if (bytes > SEND_BYTES || total > this.limits.overtakingBytes) return false;
    this.#overtakingBytes = total;
    return true;
  }

  /** True if writes produce events faster than they are sent. A catch-up must not delay writes. */
  get isCongested(): boolean {
    const liveBytes = this.#encoded.liveBytes - this.#backlogStart.liveBytes;
    return this.#waiting.size > 0 && liveBytes > this.limits.backlogBytesPause;
  }

  /** How long the first client in the queue has waited, or 0 if none waits. */
  get oldestWaitMs(): number {
    const [first] = this.#waiting.values();
    return first === undefined ? 0 : performance.now() - first.sinceMs;
  }

  /** Whether a client that waits with this many bytes of events may be given more. */
  hasSpace(waitingBytes: number): boolean {
    return waitingBytes < this.limits.waitingBytesMax && this.#backlogBytes < this.limits.backlogBytesMax;
  }

  get #backlogBytes(): number {
    return this.#waiting.size === 0 ? 0 : this.#encoded.bytes - this.#backlogStart.bytes;
  }

  /** Counts new events, once for all clients that share them. */
  onEncoded(bytes: number, isLive: boolean = true): void {
    const before = this.#encoded;
    this.#encoded = { bytes: before.bytes + bytes, liveBytes: before.liveBytes + (isLive ? bytes : 0) };
  }

  /** Charges messages of this total size to the current turn. */
  onSent(bytes: number, messages = 1): void {
    this.#usedBytes += messages * SEND_BYTES + bytes;
    // Scheduling nothing for the first half saves a single write an iteration of the event loop.
    if (2 * this.#usedBytes >= this.limits.turnBytes) this.#scheduleTurn();
  }

  /** Runs `task` in a later turn, after all tasks that wait now. It must call `onSent` itself. */
  wait(task: () => void): void {
    if (this.#waiting.size === 0) this.#backlogStart = this.#encoded;
    if (!this.#waiting.has(task)) this.#waiting.set(task, { sinceMs: performance.now(), encoded: this.#encoded });
    this.#scheduleTurn();
  }

  #scheduleTurn(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    setImmediate(() => this.#runTurn());
  }

  #runTurn(): void {
    this.#isTurnDue = false;
    this.#usedBytes = 0;
    this.#overtakingBytes = 0;
    for (const [task, { encoded }] of this.#waiting) {
      this.#backlogStart = encoded;
      if (this.#usedBytes >= this.limits.turnBytes) return;
      this.#waiting.delete(task);
      task();
    }
  }
}
