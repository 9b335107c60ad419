import type { Channel } from '../../transport/channel/channel.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';

/** In milliseconds. Only tests change these. */
export const IDLE_DELAYS = {
  /**
   * The silence after which a server is pinged. Servers send a watch its progress every 10 s, so a
   * healthy connection with a watch needs no ping.
   */
  quietMs: 12_000,
  /** The timeout of that ping. It is long, so that the client does not leave a busy server. */
  patienceMs: 5_000,
};

/**
 * One connection to a server, and when it last responded. That is tracked for each connection,
 * because one can die silently while another works. Times are on the `performance.now()` clock.
 *
 * An idle connection is pinged, whether or not it has a stream. Otherwise a NAT gateway would drop
 * it silently: the next call would stall, and a client that only watches would never notice.
 */
export class ServerConnection {
  readonly #open: () => Channel;
  #channel: Channel | undefined;
  #idleTimer: ReturnType<typeof setTimeout> | undefined;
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
  get lastResponseAtMs(): number {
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
    if (this.#idleTimer === undefined) this.#pingWhenIdle();
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
    clearTimeout(this.#idleTimer);
    this.#idleTimer = undefined;
  }

  #pingWhenIdle(): void {
    if (this.#channel === undefined) return;
    const { quietMs, patienceMs } = IDLE_DELAYS;
    const leftMs = Math.ceil(this.lastResponseAtMs + quietMs - performance.now());
    this.#idleTimer = backgroundTimeout(() => this.#pingWhenIdle(), leftMs > 0 ? leftMs : quietMs);
    // This closes the connection if there is no response, and never opens one.
    if (leftMs <= 0) this.#channel.probe(patienceMs);
  }
}
