/** The limits on the watch events of all clients together. */
export interface DeliveryLimits {
  /** The work of one turn of the event loop, as bytes sent. The last send may exceed it. */
  readonly turnBytes: number;
  /** The approximate size of the changes that are handed to each watch at once. */
  readonly roundBytes: number;
  /** Above this backlog, the writers that cause it wait until the waiting clients were served. */
  readonly backlogBytesPause: number;
  /** Except for this much of each writer's events. A write that sends no more has few watchers. */
  readonly freeBytes: number;
  /** With this backlog, waiting clients get no more events, and catch up from the history. */
  readonly backlogBytesMax: number;
  /** The same for the events of one waiting client. */
  readonly waitingBytesMax: number;
  /** The same for the references to events that all clients hold. Each takes about 24 bytes. */
  readonly referencesMax: number;
  /** What small messages that overtake the queue may add to `turnBytes`. */
  readonly overtakingBytes: number;
}

/** The production limits. A turn takes about 20 ms. */
export const DELIVERY_LIMITS: DeliveryLimits = {
  turnBytes: 8 * 1024 * 1024,
  roundBytes: 64 * 1024,
  backlogBytesPause: 128 * 1024,
  freeBytes: 8 * 1024,
  backlogBytesMax: 64 * 1024 * 1024,
  waitingBytesMax: 2 * 1024 * 1024,
  referencesMax: 1_000_000,
  overtakingBytes: 1024 * 1024,
};

/** The memory of all messages encoded so far, and the size of the events that were live. */
interface Encoded {
  readonly bytes: number;
  readonly liveBytes: number;
}

/** The size of a write's events: once, and for all watches that receive them. */
export interface WriteEvents {
  bytes: number;
  sentBytes: number;
}

/** A write to a socket takes about as long as sending this many more bytes. */
const SEND_BYTES = 8 * 1024;
/** The objects of an encoded batch take about this much memory beside its bytes. */
const BATCH_BYTES = 256;
/** A client may always hold this share of `referencesMax`, so a quiet one is not affected by it. */
const FREE_REFERENCES_SHARE = 16 / 1_000_000;
/** The writes whose events are remembered. A response follows its write within far fewer. */
const WRITES_MAX = 65_536;

/**
 * Spreads the sending of watch events over turns of the event loop, for all protocols, first come,
 * first served. A client that waits here holds only references to events, which are encoded once
 * and no longer depend on the change history.
 *
 * Two sums bound the memory that waiting adds. The *backlog* is the size of the messages that were
 * encoded since the first client in the queue began to wait, and counts a shared one once. The
 * *references* are counted for each watch that has yet to receive a run of events.
 */
export class DeliveryQueue {
  readonly limits: DeliveryLimits;
  /** Called before each turn of the queue. */
  onTurn: (() => void) | undefined;
  /** Each task, with the time and the value of `#encoded` when it began to wait. */
  readonly #waiting = new Map<() => void, { readonly sinceMs: number; readonly encoded: Encoded }>();
  #encoded: Encoded = { bytes: 0, liveBytes: 0 };
  #backlogStart = this.#encoded;
  /** The events of recent writes, by the counter of their zxid. */
  readonly #writes = new Map<number, WriteEvents>();
  #references = 0;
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

  /** Whether events of this size add little to the cost of a message. */
  isSmall(bytes: number): boolean {
    return bytes <= Math.min(SEND_BYTES, this.limits.overtakingBytes);
  }

  /**
   * Lets a few small messages of each turn be sent although `maySend` is false, so that the event
   * of a lock or a flag does not wait for a fleet's large ones. After true, the caller must send.
   */
  tryOvertake(bytes: number): boolean {
    const total = this.#overtakingBytes + SEND_BYTES + bytes;
    if (!this.isSmall(bytes) || total > this.limits.overtakingBytes) return false;
    this.#overtakingBytes = total;
    return true;
  }

  /** True if writes produce events faster than they are sent. A catch-up must not delay writes. */
  get isCongested(): boolean {
    const liveBytes = this.#encoded.liveBytes - this.#backlogStart.liveBytes;
    if (this.#waiting.size === 0 || liveBytes === 0) return false;
    // Writers must slow down before watches lag, because a lagging watch no longer paces them.
    return liveBytes > this.limits.backlogBytesPause || 2 * this.#references > this.limits.referencesMax;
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

  /** Whether a client that holds this many references may be given more. True if it has none. */
  acceptsReferences(held: number): boolean {
    const { referencesMax } = this.limits;
    return this.#references < referencesMax || held <= FREE_REFERENCES_SHARE * referencesMax;
  }

  /** Counts the references that a client takes, or releases them if `count` is negative. */
  addReferences(count: number): void {
    this.#references += count;
  }

  get #backlogBytes(): number {
    return this.#waiting.size === 0 ? 0 : this.#encoded.bytes - this.#backlogStart.bytes;
  }

  /** Counts a new batch, once for all clients. It is live unless it is for a lagging watch. */
  onEncoded(bytes: number, isLive: boolean = true): void {
    const before = this.#encoded;
    this.#encoded = { bytes: before.bytes + BATCH_BYTES + bytes, liveBytes: before.liveBytes + (isLive ? bytes : 0) };
  }

  /** Notes that a change of the write with this zxid counter matches these many watches. */
  onMatched(counter: number, bytes: number, watches: number): void {
    if (this.#waiting.size === 0) return;
    let write = this.#writes.get(counter);
    if (write === undefined) {
      if (this.#writes.size >= WRITES_MAX) this.#writes.clear();
      this.#writes.set(counter, (write = { bytes: 0, sentBytes: 0 }));
    }
    write.bytes += bytes;
    write.sentBytes += bytes * watches;
  }

  /** What the write with this zxid counter has added to the backlog, if anything. */
  eventsOf(counter: number): Readonly<WriteEvents> | undefined {
    return this.#writes.get(counter);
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
    this.onTurn?.();
    for (const [task, { encoded }] of this.#waiting) {
      this.#backlogStart = encoded;
      if (this.#usedBytes >= this.limits.turnBytes) return;
      this.#waiting.delete(task);
      task();
    }
    if (this.#writes.size > 0) this.#writes.clear();
  }
}
