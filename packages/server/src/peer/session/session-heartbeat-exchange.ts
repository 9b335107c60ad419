import type { FrameSocket } from '../connection/frame-socket.ts';
import {
  encodeMoved,
  encodeTouch,
  encodeTouchAck,
  type SessionTouch,
  type TouchAck,
  type TouchResponse,
  type TouchBatch,
} from '../messages/touch-codec.ts';

/**
 * The outcome of a batch of session heartbeats: the leader's response, or `lost` if the leader
 * disconnected before responding.
 */
export type TouchReply = TouchResponse | { readonly kind: 'lost' };

/**
 * Exchanges batches of session heartbeats (touches) with one peer, and matches responses to
 * requests. An instance lasts until the peer disconnects.
 */
export class TouchExchange {
  readonly #frames: FrameSocket;
  readonly #waiting = new Map<number, (reply: TouchReply) => void>();
  #nextBatch = 1;
  #ended = false;

  /** @param frames - The connection on which this server sends both batches and responses. */
  constructor(frames: FrameSocket) {
    this.#frames = frames;
  }

  /** Sends up to `TOUCHES_MAX` session heartbeats. `done` is called once, asynchronously. */
  touch(touches: readonly SessionTouch[], done: (reply: TouchReply) => void): void {
    const batch = this.#nextBatch;
    this.#nextBatch = batch === 0xffff_ffff ? 1 : batch + 1;
    this.#waiting.set(batch, done);
    encodeTouch(this.#frames.writer, { batch, touches });
    this.#frames.flushSoon();
  }

  onAck({ batch, answer }: TouchAck): void {
    const done = this.#waiting.get(batch);
    this.#waiting.delete(batch);
    done?.(answer);
  }

  /**
   * Passes a batch of heartbeats from the peer to `serve`, and sends back the response unless the
   * peer has disconnected.
   */
  onTouch(
    { batch, touches }: TouchBatch,
    serve: (touches: readonly SessionTouch[], reply: (answer: TouchResponse) => void) => void,
  ): void {
    serve(touches, (answer) => {
      if (this.#ended) return;
      encodeTouchAck(this.#frames.writer, { batch, answer });
      this.#frames.flushSoon();
    });
  }

  sendSessionsMoved(moved: readonly SessionTouch[]): void {
    encodeMoved(this.#frames.writer, moved);
    this.#frames.flushSoon();
  }

  end(): void {
    this.#ended = true;
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const done of waiting) done({ kind: 'lost' });
  }
}
