import type { Endpoint } from '../cluster/endpoint.js';

/**
 * The silence after which the server is pinged, in milliseconds. Servers send watches a progress
 * notification every ten seconds, so a healthy stream needs no ping.
 */
const QUIET_MS = 12_000;
/**
 * The ping timeout. It is generous, because no call is waiting and a busy server should be kept.
 */
const PATIENCE_MS = 5_000;

/**
 * Checks a stream that only waits for events. A connection can die silently, for example when a NAT
 * gateway drops it, and a client that only listens would never notice.
 */
export class IdleStream {
  readonly #endpoint: Endpoint;
  readonly #isListening: () => boolean;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** @param isListening - Whether the stream is currently needed. */
  constructor(endpoint: Endpoint, isListening: () => boolean) {
    this.#endpoint = endpoint;
    this.#isListening = isListening;
    this.#lookIn(QUIET_MS);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #lookIn(ms: number): void {
    this.#timer = setTimeout(() => this.#look(), ms);
    // The stream keeps the process alive while it is needed.
    (this.#timer as { unref?: () => void }).unref?.();
  }

  #look(): void {
    const quietMs = performance.now() - this.#endpoint.heardAtMs;
    if (quietMs < QUIET_MS) return this.#lookIn(QUIET_MS - quietMs);
    // If the ping times out, the connection is closed, and the stream with it.
    if (this.#isListening()) this.#endpoint.channel.probe(PATIENCE_MS);
    return this.#lookIn(QUIET_MS);
  }
}
