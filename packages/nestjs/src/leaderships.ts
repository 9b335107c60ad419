import { setTimeout as delay } from 'node:timers/promises';
import { Logger } from '@nestjs/common';
import type { Client } from '@zkl/client-sdk';
import {
  continueInBackground,
  derivedSignal,
  diagnosticsOf,
  Drain,
  drainOf,
  Work,
  errorText,
  loggableError,
} from '@zkl/client-sdk/internal';
import { onAbort } from '@zkl/client-sdk/internal/signals';
import { leaderTerms, type Holding } from '@zkl/client-sdk/recipes/leader-election';

/**
 * How long an instance stays out of the election after its method failed, so that another instance
 * takes over.
 */
const PAUSE_MS = 1_000;

/** Runs the elections of an application's `@WhileLeading` methods. */
export class Leaderships {
  readonly #client: Client;
  readonly #logger = new Logger('ZklModule');
  /** The elections stop before the client does, while their providers still exist. */
  readonly #drain: Drain;

  constructor(client: Client) {
    this.#client = client;
    this.#drain = new Drain(diagnosticsOf(client), drainOf(client).timeoutMs);
  }

  /** Joins an election, and calls the method in each term. Resolves when it has left. */
  join(name: string, method: (signal: AbortSignal) => unknown): Promise<void> {
    const task = { name: `The method with @WhileLeading for ${name}` };
    return new Work(this.#drain, task).run(() => this.#lead(name, method));
  }

  /** Aborts the signals, and resolves when the methods have returned or are overdue. */
  close(): Promise<void> {
    return this.#drain.close();
  }

  async #lead(name: string, run: (signal: AbortSignal) => unknown): Promise<void> {
    const signal = this.#drain.closing;
    const path = `/leaders/${encodeURIComponent(name)}`;
    while (!signal.aborted) {
      try {
        for await (const term of leaderTerms(this.#client, path, { signal })) await this.#serve(term, run);
        return;
      } catch (error) {
        this.#logger.error(
          `${name}: this instance gave up leadership because its method failed: ${errorText(error)}`,
          loggableError(error),
        );
        await delay(PAUSE_MS, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  /** Runs the method for one term, and keeps the leadership after the method has returned. */
  async #serve(term: Holding, run: (signal: AbortSignal) => unknown): Promise<void> {
    const signal = derivedSignal(() => [term.signal, this.#drain.closing])();
    try {
      signal.throwIfAborted();
      await run(signal);
      continueInBackground(term);
      await new Promise<void>((resolve) => void onAbort(signal, resolve));
    } catch (error) {
      // An error after the abort is just the method's way of stopping.
      if (!signal.aborted) throw error;
    }
  }
}
