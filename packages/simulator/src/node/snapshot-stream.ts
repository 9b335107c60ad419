import type { ServerId, SnapshotReader, Zxid } from '@zkl/consensus';
import type { EventQueue } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';

/** A server's process at one end of a snapshot transfer. */
export interface StreamEnd {
  readonly isAlive: boolean;
  /**
   * Calls back unless the server's process has ended. A paused process calls back when it resumes.
   */
  whenAwake(callback: () => void): void;
  /** Receives a snapshot. Returns undefined if the transport has not been started yet. */
  onSnapshot(from: ServerId, attempt: number, zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> | undefined;
}

export interface StreamOptions {
  readonly queue: EventQueue;
  readonly from: ServerId;
  readonly attempt: number;
  readonly snapshot: SnapshotReader;
  readonly signal: AbortSignal;
  readonly sender: StreamEnd;
  readonly receiver: StreamEnd;
  /** Whether the network between both servers is open in both directions. */
  readonly isOpen: () => boolean;
  readonly latency: () => number;
}

class StreamCut extends Error {
  override readonly name = 'StreamCut';
}

/** Thrown at the sender when the receiver rejects the snapshot. */
class StreamRefused extends Error {
  override readonly name = 'StreamRefused';
}

/** How long a snapshot transfer may hang on a blocked connection before both ends abort it. */
const TIMEOUT_TICKS = 20;

/**
 * One snapshot transfer on a connection of its own. Each chunk is sent after the previous one was
 * read. If a process or the connection dies, the other end notices within a tick. The promises of a
 * dead process never settle.
 */
export class SnapshotStream {
  readonly #options: StreamOptions;
  #error: Error | undefined;
  #isOver = false;
  #closedFor = 0;
  #next: { chunk: Uint8Array | undefined } | undefined;
  #wakeReceiver: (() => void) | undefined;
  #wakeSender: (() => void) | undefined;

  constructor(options: StreamOptions) {
    this.#options = options;
  }

  /** Resolves when the receiver has accepted the whole snapshot, and rejects otherwise. */
  async send(): Promise<void> {
    const { snapshot } = this.#options;
    this.#watch();
    let failure: unknown;
    let isDone = false;
    this.#begin(
      () => {
        isDone = true;
        this.#wake('sender');
      },
      (error) => {
        failure = error instanceof Error ? error : new StreamRefused(String(error));
        this.#wake('sender');
      },
    );
    try {
      for await (const chunk of snapshot.chunks) {
        await this.#push(chunk.slice(), () => failure !== undefined);
        if (failure !== undefined) break;
      }
      if (failure === undefined) await this.#push(undefined, () => isDone || failure !== undefined);
      while (!isDone && failure === undefined) await this.#senderWaits();
      if (failure !== undefined) throw new StreamRefused('the snapshot was not taken', { cause: failure });
    } finally {
      this.#isOver = true;
    }
  }

  #begin(onDone: () => void, onFailed: (error: unknown) => void): void {
    const { queue, receiver, from, attempt, snapshot, latency, sender } = this.#options;
    queue.after(latency(), () =>
      receiver.whenAwake(() => {
        const received = receiver.onSnapshot(from, attempt, snapshot.zxid, this.#chunks());
        const later = (notify: () => void): void => queue.after(latency(), () => sender.whenAwake(notify));
        if (received === undefined) return later(() => onFailed('the server is starting'));
        received.then(
          () => later(onDone),
          (error: unknown) => later(() => onFailed(error)),
        );
      }),
    );
  }

  async #push(chunk: Uint8Array | undefined, enough: () => boolean): Promise<void> {
    const { queue, receiver, latency } = this.#options;
    this.#next = { chunk };
    const offered = this.#next;
    queue.after(latency(), () => receiver.whenAwake(() => this.#wake('receiver')));
    while (this.#next === offered && !enough()) await this.#senderWaits();
  }

  async *#chunks(): AsyncIterable<Uint8Array> {
    for (;;) {
      while (this.#next === undefined) await this.#receiverWaits();
      const { chunk } = this.#next;
      this.#next = undefined;
      this.#options.queue.after(this.#options.latency(), () =>
        this.#options.sender.whenAwake(() => this.#wake('sender')),
      );
      if (chunk === undefined) return;
      yield chunk;
    }
  }

  async #senderWaits(): Promise<void> {
    this.#check();
    await new Promise<void>((resolve) => (this.#wakeSender = resolve));
    this.#check();
  }

  async #receiverWaits(): Promise<void> {
    this.#throwIfCut();
    await new Promise<void>((resolve) => (this.#wakeReceiver = resolve));
    this.#throwIfCut();
  }

  #check(): void {
    if (this.#options.signal.aborted) this.#error ??= new StreamCut('the transfer was aborted');
    this.#throwIfCut();
  }

  #throwIfCut(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  #wake(end: 'sender' | 'receiver'): void {
    const wake = end === 'sender' ? this.#wakeSender : this.#wakeReceiver;
    if (end === 'sender') this.#wakeSender = undefined;
    else this.#wakeReceiver = undefined;
    wake?.();
  }

  /** Checks every tick that both ends are alive and can reach each other. */
  #watch(): void {
    const { queue, sender, receiver, isOpen, signal } = this.#options;
    queue.after(UNITS_PER_TICK, () => {
      this.#closedFor = isOpen() ? 0 : this.#closedFor + 1;
      const isGone = !sender.isAlive || !receiver.isAlive || this.#closedFor > TIMEOUT_TICKS || signal.aborted;
      if (isGone && !this.#isOver) this.#error ??= new StreamCut('the connection ended');
      if (this.#error !== undefined) {
        sender.whenAwake(() => this.#wake('sender'));
        receiver.whenAwake(() => this.#wake('receiver'));
        return;
      }
      if (this.#isOver) return;
      this.#watch();
    });
  }
}
