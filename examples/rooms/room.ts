import type { Held } from '@zkl/client-sdk';
import { InvalidRequest, type Message } from './protocol.ts';

/** With this limit a room fits into a znode. */
const MESSAGES_MAX = 500;
/** While a save hangs, every repeated request adds a sender. */
const SENDERS_MAX = 2 * MESSAGES_MAX;

interface Sender {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** A room in the memory of its owner. */
export class Room {
  readonly token: bigint;
  readonly #signal: AbortSignal;
  readonly #messages: Message[];
  /** Those who wait for the next save. */
  readonly #senders: Sender[] = [];
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor({ token, signal }: Held, messages: Message[]) {
    this.token = token;
    this.#signal = signal;
    this.#messages = messages;
    signal.addEventListener('abort', () => this.#wake?.());
  }

  /** Resolves with the position of the message, once that is saved. */
  async post({ id, text }: Message): Promise<number> {
    if (this.#isClosed || this.#signal.aborted)
      throw new Error('the owner is giving the room up');
    if (this.#senders.length >= SENDERS_MAX)
      throw new Error('too many messages wait for a save');
    let position = this.#messages.findIndex((old) => old.id === id) + 1;
    if (position === 0 && this.#messages.length >= MESSAGES_MAX)
      throw new InvalidRequest('the room is full');
    position ||= this.#messages.push({ id, text });
    await new Promise<void>((resolve, reject) => {
      this.#senders.push({ resolve, reject });
      this.#wake?.();
    });
    return position;
  }

  texts(after: number, through: number): string[] {
    return this.#messages.slice(after, through).map(({ text }) => text);
  }

  /**
   * Saves the posted messages in batches, until the room is idle, the signal is
   * aborted, or a save fails. The next owner then loads what the store has.
   */
  async run(
    save: (messages: Message[]) => Promise<void>,
    idleMs: number,
  ): Promise<void> {
    try {
      for (;;) {
        if (this.#senders.length === 0) await this.#untilWoken(idleMs);
        const count = this.#senders.length;
        if (count === 0) return;
        await save([...this.#messages]);
        for (const { resolve } of this.#senders.splice(0, count)) resolve();
      }
    } catch (error) {
      for (const { reject } of this.#senders) reject(error);
      throw error;
    } finally {
      // No await comes between the last check and this, so no sender is left.
      this.#isClosed = true;
    }
  }

  async #untilWoken(idleMs: number): Promise<void> {
    if (this.#signal.aborted) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      timer = setTimeout(resolve, idleMs);
    });
    clearTimeout(timer);
  }
}
