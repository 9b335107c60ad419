import type { Channel } from '../../transport/channel/channel.js';

/**
 * One connection to a server, and when it last responded. That is tracked for each connection,
 * because one can die silently while another works. Times are on the `performance.now()` clock.
 */
export class ServerConnection {
  readonly #open: () => Channel;
  #channel: Channel | undefined;
  answeredAtMs = 0;
  /** The client's other connection to that server. */
  other: ServerConnection | undefined;

  constructor(open: () => Channel) {
    this.#open = open;
  }

  get channel(): Channel {
    return (this.#channel ??= this.#open());
  }

  /** When the last response or pong arrived. */
  get heardAtMs(): number {
    return Math.max(this.answeredAtMs, this.#channel?.aliveAtMs ?? 0);
  }

  /**
   * Whether the server has answered any request since that time, or a large message has made
   * progress. It is then busy and not dead.
   */
  answeredSince(timeMs: number): boolean {
    return this.answeredAtMs >= timeMs || this.transferredSince(timeMs);
  }

  transferredSince(timeMs: number): boolean {
    return (this.#channel?.transferAtMs ?? 0) >= timeMs;
  }

  /** Records that some response arrived, even an error. */
  answered(): void {
    this.answeredAtMs = performance.now();
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
