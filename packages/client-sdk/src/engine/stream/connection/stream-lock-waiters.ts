import type { Reply, StreamOperation, TurnReply } from '@zkl/wire';

/** Resolves with the server's `turn` reply, or with undefined if none will come. Never rejects. */
export type Turn = Promise<TurnReply | undefined>;

/**
 * The `awaitTurn` operations of one stream. They are not resent on the next stream: their callers
 * fall back to watches instead.
 */
export class StreamLockWaiters {
  readonly #send: (operation: StreamOperation, onReply: (reply: Reply) => void) => void;
  readonly #onWaiting: () => void;
  readonly #waiting = new Map<number, (reply: TurnReply | undefined) => void>();
  #lastId = 0;

  /** @param onWaiting - Called when the server has registered a waiter. */
  constructor(send: (operation: StreamOperation, onReply: (reply: Reply) => void) => void, onWaiting: () => void) {
    this.#send = send;
    this.#onWaiting = onWaiting;
  }

  /** Asks about the queue entry that the most recently queued write creates. */
  request(): Turn {
    const id = (this.#lastId = (this.#lastId + 1) >>> 0);
    this.#send({ kind: 'awaitTurn', id }, ({ kind }) => (kind === 'watching' ? this.#onWaiting() : this.settle(id)));
    return new Promise((resolve) => this.#waiting.set(id, resolve));
  }

  settle(id: number, reply?: TurnReply): void {
    this.#waiting.get(id)?.(reply);
    this.#waiting.delete(id);
  }

  /** The stream has closed. */
  end(): void {
    for (const id of this.#waiting.keys()) this.settle(id);
  }
}
