import { Logger, type OnApplicationShutdown } from '@nestjs/common';
import type { Client } from '@zkl/client-sdk';
import type { LockedCalls } from './locked-calls.js';

/** How long shutdown waits for `@Locked` methods before it aborts their signals, and after. */
const FINISH_MS = 5_000;
const STOP_MS = 1_000;

/**
 * Waits for running `@Locked` methods at shutdown, and then closes the client. Closing it releases
 * all its locks, so it stays open for as long as such a method runs, even after shutdown.
 */
export class Shutdown implements OnApplicationShutdown {
  readonly #calls: LockedCalls;
  readonly #client: Pick<Client, 'close'> | undefined;

  /** @param client - Undefined if the application passed its own client, and closes it itself. */
  constructor(calls: LockedCalls, client: Pick<Client, 'close'> | undefined) {
    this.#calls = calls;
    this.#client = client;
  }

  async onApplicationShutdown(): Promise<void> {
    const drained = this.#calls.drain();
    const closed = drained.then(() => this.#client?.close());
    if (await resolvesWithin(drained, FINISH_MS)) return closed;
    this.#calls.abort();
    if (await resolvesWithin(drained, STOP_MS)) return closed;
    new Logger('ZklModule').warn(
      `A method with @Locked has not stopped ${STOP_MS} ms after its signal was aborted. It keeps its lock until it returns or the process exits`,
    );
  }
}

function resolvesWithin(promise: Promise<void>, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, timeoutMs, false);
    void promise.then(() => {
      clearTimeout(timer);
      resolve(true);
    });
  });
}
