import type { ServerConnection } from '../cluster/server-connection.js';
import { backgroundTimeout } from '../../base/process-hold.js';

/** In milliseconds. Only tests change these. */
export const IDLE_DELAYS = {
  /**
   * The silence after which a server is pinged. Servers send a watch its progress every 10 s, so a
   * healthy connection needs no ping.
   */
  quietMs: 12_000,
  /** The timeout of that ping. It is long, so that the client does not leave a busy server. */
  patienceMs: 5_000,
};

/**
 * Checks a stream that only waits for events. A connection can die silently, for example when a NAT
 * gateway drops it, and a client that only listens would never notice.
 */
export class IdleStream {
  readonly #connection: ServerConnection;
  readonly #isListening: () => boolean;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** @param isListening - Whether the stream is currently needed. */
  constructor(connection: ServerConnection, isListening: () => boolean) {
    this.#connection = connection;
    this.#isListening = isListening;
    this.#lookIn(IDLE_DELAYS.quietMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #lookIn(ms: number): void {
    this.#timer = backgroundTimeout(() => this.#look(), ms);
  }

  #look(): void {
    const quietMs = performance.now() - this.#connection.heardAtMs;
    if (quietMs < IDLE_DELAYS.quietMs) return this.#lookIn(IDLE_DELAYS.quietMs - quietMs);
    // The connection ends when there is no answer, and the stream with it.
    if (this.#isListening()) this.#connection.channel.probe(IDLE_DELAYS.patienceMs);
    return this.#lookIn(IDLE_DELAYS.quietMs);
  }
}
