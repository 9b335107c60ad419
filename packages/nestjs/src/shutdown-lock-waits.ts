import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import { drainOf } from '@zkl/client-sdk/internal';
import { onAbort } from '@zkl/client-sdk/internal/signals';

const PROBE_INTERVAL_MS = 100;
/** A short `drainTimeoutMs` must not make a healthy cluster look unreachable. */
const SILENCE_MS_MIN = 1_000;

/**
 * Ends the waits of `@Locked` calls if zkl does not respond for `drainTimeoutMs` during a shutdown.
 * Nest's HTTP server would wait for their requests forever. While zkl responds, no wait is ended.
 */
export class LockWaits {
  readonly #client: Client;
  readonly #stopping: AbortSignal;
  readonly #waits = new Set<AbortController>();
  #probing: AbortController | undefined;

  /** @param stopping - Aborted when the application begins to shut down. */
  constructor(client: Client, stopping: AbortSignal) {
    this.#client = client;
    this.#stopping = stopping;
    onAbort(stopping, () => this.#update());
  }

  /** Begins a wait. Dispose of it, once or more, when it is over. */
  begin(): Disposable & { readonly signal: AbortSignal } {
    const wait = new AbortController();
    this.#waits.add(wait);
    this.#update();
    return {
      signal: wait.signal,
      [Symbol.dispose]: () => {
        this.#waits.delete(wait);
        this.#update();
      },
    };
  }

  /** Probes only while a call waits, because a probe keeps the process alive. */
  #update(): void {
    if (this.#waits.size === 0) {
      this.#probing?.abort();
      this.#probing = undefined;
    } else if (this.#stopping.aborted && this.#probing === undefined) {
      this.#probing = new AbortController();
      void this.#probe(this.#probing.signal);
    }
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const timeoutMs = Math.max(SILENCE_MS_MIN, drainOf(this.#client).timeoutMs);
    const endWaits = (): void => {
      for (const wait of this.#waits) wait.abort(this.#stopping.reason);
    };
    while (!signal.aborted) {
      const silence = setTimeout(endWaits, timeoutMs).unref();
      try {
        await this.#client.exists('/', { signal, timeoutMs: timeoutMs + SILENCE_MS_MIN });
      } catch {
        // The client retries during an outage, so an early error is a response, such as NO_AUTH.
      }
      clearTimeout(silence);
      await delay(PROBE_INTERVAL_MS, undefined, { ref: false });
    }
  }
}
