import { AsyncLocalStorage } from 'node:async_hooks';
import { ZklError, type Client } from '@zkl/client-sdk';
import { withLock, type AcquireOptions, type Held } from '@zkl/client-sdk/recipes/with-lock';
import { checkOnRead, joinSignals } from '@zkl/client-sdk/signals';

/** A lock that is held. */
interface Lock {
  readonly client: Client;
  readonly path: string;
  readonly held: Held;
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
 * that is aborted if the lock is lost or shutdown cannot wait longer. Undefined outside such a
 * method.
 */
export function currentLock(): Held | undefined {
  return frames.getStore()?.at(-1)?.held;
}

/** Runs the `@Locked` calls of one application, and tracks them for its shutdown. */
export class LockedCalls {
  readonly #running = new Set<Promise<unknown>>();
  readonly #closing = new AbortController();
  readonly #overdue = new AbortController();

  /** Runs `method` under the lock. If an enclosing call holds the lock, it is re-entered. */
  run(
    client: Client,
    path: string,
    method: () => unknown,
    options: Pick<AcquireOptions, 'timeoutMs'>,
  ): Promise<unknown> {
    const enclosing = frames.getStore() ?? [];
    const same = enclosing.filter((frame) => frame.client === client && frame.path === path);
    const acquire = (): Promise<unknown> =>
      this.#acquire(client, path, method, {
        // A finished frame may still be releasing the lock, which `withLock` would take for
        // nesting.
        ...(same.length > 0 && { timeoutMs: Infinity }),
        ...options,
        // During shutdown, a running call may need further locks in order to finish.
        signal: (enclosing.some(({ isOpen }) => isOpen) ? this.#overdue : this.#closing).signal,
      });
    const outer = same.findLast(({ isOpen }) => isOpen);
    if (outer === undefined) return acquire();
    // Nested calls that were started together still run one at a time.
    const call = outer.nested.then(() => (outer.held.signal.aborted ? acquire() : enter(outer, method)));
    outer.nested = call.catch(() => undefined);
    // Return another promise, so that a rejection that the caller ignores is still reported.
    return call.then();
  }

  /**
   * Rejects waiting and future calls. Resolves when the running calls have released their locks.
   */
  async drain(): Promise<void> {
    this.#closing.abort(
      shutdownError('CLIENT_CLOSED', 'The application is shutting down, so the method was not called'),
    );
    while (this.#running.size > 0) await Promise.allSettled(this.#running);
  }

  /** Aborts the signals of the running calls. They keep their locks until they have finished. */
  abort(): void {
    this.#overdue.abort(
      shutdownError('LOCK_LOST', 'The application shut down before the work under the lock was done'),
    );
  }

  async #acquire(client: Client, path: string, method: () => unknown, options: AcquireOptions): Promise<unknown> {
    options.signal?.throwIfAborted();
    const call = withLock(client, path, (own) => this.#hold({ client, path, held: own }, method), options);
    this.#running.add(call);
    try {
      return await call;
    } finally {
      this.#running.delete(call);
    }
  }

  async #hold({ client, path, held: own }: Lock, method: () => unknown): Promise<unknown> {
    // Releasing the lock aborts its signal, which detaches the joined signal.
    const { signal } = joinSignals([own.signal, this.#overdue.signal]);
    const held: Held = { token: own.token, signal: checkOnRead(signal, () => own.signal) };
    const result = await enter({ client, path, held }, method);
    this.#overdue.signal.throwIfAborted();
    return result;
  }
}

/** Calls `method` in a new frame, and waits for nested calls that it did not await. */
async function enter({ client, path, held }: Lock, method: () => unknown): Promise<unknown> {
  const frame: Frame = { client, path, held, nested: Promise.resolve(), isOpen: true };
  try {
    return await frames.run([...(frames.getStore() ?? []).filter(({ isOpen }) => isOpen), frame], method);
  } finally {
    for (let awaited; awaited !== frame.nested;) await (awaited = frame.nested);
    frame.isOpen = false;
  }
}

function shutdownError(code: 'CLIENT_CLOSED' | 'LOCK_LOST', message: string): ZklError {
  return new ZklError({ code, message, outcome: 'rejected' });
}
