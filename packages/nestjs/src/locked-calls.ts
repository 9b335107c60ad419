import { AsyncLocalStorage } from 'node:async_hooks';
import type { OnApplicationShutdown } from '@nestjs/common';
import type { Client } from '@zkl/client-sdk';
import { diagnosticsOf, Drain, drainOf, SessionHolding, SignalUse } from '@zkl/client-sdk/internal';
import { withLock, type Held, type WithLockOptions } from '@zkl/client-sdk/recipes/with-lock';
import { joinSignals } from '@zkl/client-sdk/signals';

/** A lock that is held. */
interface Lock {
  readonly client: Client;
  readonly path: string;
  readonly held: Held;
  /** Unlike the signal, this stays false during a shutdown. */
  readonly isLost: () => boolean;
}

/** One call of a `@Locked` method that has started. */
interface Frame extends Lock {
  /** Settles when all calls that have re-entered this frame have finished. */
  nested: Promise<unknown>;
  /** False once the call has finished. Its timers may still run in its async context. */
  isOpen: boolean;
}

/** The `@Locked` calls that enclose the running code, outermost first. */
const frames = new AsyncLocalStorage<readonly Frame[]>();

/**
 * Returns the lock that the enclosing `@Locked` method holds: its fencing `token`, and a `signal`
 * that is aborted if the lock is lost or the application shuts down. Undefined outside such a
 * method.
 */
export function currentLock(): Held | undefined {
  return frames.getStore()?.at(-1)?.held;
}

/** Runs the `@Locked` calls of one application, and tracks them for its shutdown. */
export class LockedCalls implements OnApplicationShutdown {
  readonly #ownClient: Client | undefined;
  /** Drains only these calls, for a client that the application closes itself. */
  readonly #drain: Drain;

  constructor(client: Client, isOwn: boolean) {
    this.#ownClient = isOwn ? client : undefined;
    this.#drain = new Drain(diagnosticsOf(client), drainOf(client).timeoutMs);
  }

  onApplicationShutdown(): Promise<void> {
    return (this.#ownClient ?? this.#drain).close();
  }

  /** Runs `method` under the lock. If an enclosing call holds the lock, it is re-entered. */
  run(
    client: Client,
    path: string,
    method: () => unknown,
    options: Pick<WithLockOptions, 'timeoutMs' | 'sessionTimeoutMs'>,
  ): Promise<unknown> {
    const enclosing = frames.getStore() ?? [];
    const same = enclosing.filter((frame) => frame.client === client && frame.path === path);
    const acquire = (): Promise<unknown> =>
      this.#acquire(client, path, method, {
        // A finished frame may still be releasing the lock, which `withLock` would take for
        // nesting.
        ...(same.length > 0 && { timeoutMs: Infinity }),
        ...options,
      });
    const outer = same.findLast(({ isOpen }) => isOpen);
    if (outer === undefined) return acquire();
    // Nested calls that were started together still run one at a time.
    const call = outer.nested.then(() => (outer.isLost() ? acquire() : enter(outer, method)));
    outer.nested = call.catch(() => undefined);
    // Return another promise, so that a rejection that the caller ignores is still reported.
    return call.then();
  }

  async #acquire(client: Client, path: string, method: () => unknown, options: WithLockOptions): Promise<unknown> {
    const isNested = this.#drain.enclosing().length > 0;
    const stop = this.#drain.workSignal();
    const hold = (own: Held): Promise<unknown> => {
      let use: SignalUse | undefined;
      const held: Held = {
        token: own.token,
        get signal() {
          // Releasing the lock aborts its signal, which detaches the joined signal.
          use ??= new SignalUse(joinSignals([own.signal, stop]).signal, { check: () => own.signal });
          return use.take();
        },
      };
      return enter({ client, path, held, isLost: () => SessionHolding.endOf(own) !== undefined }, method);
    };
    const task = { name: `The method with @Locked for ${path}`, path };
    const signal = isNested ? undefined : this.#drain.closing;
    return this.#drain.run(task, () => withLock(client, path, hold, { ...options, signal }));
  }
}

/** Calls `method` in a new frame, and waits for nested calls that it did not await. */
async function enter(lock: Lock, method: () => unknown): Promise<unknown> {
  const frame: Frame = { ...lock, nested: Promise.resolve(), isOpen: true };
  try {
    return await frames.run([...(frames.getStore() ?? []).filter(({ isOpen }) => isOpen), frame], method);
  } finally {
    for (let awaited; awaited !== frame.nested;) await (awaited = frame.nested);
    frame.isOpen = false;
  }
}
