import { AsyncLocalStorage } from 'node:async_hooks';
import type { OnApplicationShutdown } from '@nestjs/common';
import type { Client } from '@zkl/client-sdk';
import {
  derivedSignal,
  diagnosticsOf,
  Drain,
  drainOf,
  hasEnded,
  RELEASED_REASON,
  withSignal,
  Work,
} from '@zkl/client-sdk/internal';
import { joinSignals, onAbort } from '@zkl/client-sdk/internal/signals';
import { withLock, type Held, type WithLockOptions } from '@zkl/client-sdk/recipes/with-lock';
import type { BackgroundWork } from './background-work.ts';
import { closeIfUnreachable } from './close-if-unreachable.ts';
import { LockWaits } from './shutdown-lock-waits.ts';

type Shutdown = Pick<BackgroundWork, 'stopping' | 'graceLeftMs'>;

/** A lock that is held. */
interface Lock {
  readonly client: Client;
  readonly path: string;
  held: Held;
  /** Unlike the signal, this stays false during a shutdown. */
  isLost: () => boolean;
}

/** One call of a `@Locked` method that has started. */
interface Frame {
  readonly lock: Lock;
  /** Settles when all calls that have re-entered this frame have finished. */
  nested: Promise<unknown>;
  /** False once the call has finished. Its timers may still run in its async context. */
  isOpen: boolean;
}

const NO_CALLS = Promise.resolve();
const IS_LOST = (): boolean => true;

/** The `@Locked` calls that enclose the running code, outermost first. */
const frames = new AsyncLocalStorage<readonly Frame[]>();

/**
 * Returns the lock that the enclosing `@Locked` method holds: its fencing `token`, and a `signal`
 * that is aborted if the lock is lost or the application shuts down. Undefined outside such a
 * method.
 */
export function currentLock(): Held | undefined {
  return frames.getStore()?.at(-1)?.lock.held;
}

/** Runs the `@Locked` calls of one application, and tracks them for its shutdown. */
export class LockedCalls implements OnApplicationShutdown {
  readonly #ownClient: Client | undefined;
  /** Drains only these calls, for a client that the application closes itself. */
  readonly #drain: Drain;
  readonly #waits: LockWaits | undefined;
  readonly #shutdown: Shutdown | undefined;

  constructor(client: Client, isOwn: boolean, shutdown?: Shutdown) {
    const stopping = shutdown?.stopping;
    this.#shutdown = shutdown;
    this.#waits = stopping && new LockWaits(client, stopping);
    this.#ownClient = isOwn ? client : undefined;
    this.#drain = new Drain(diagnosticsOf(client), drainOf(client).timeoutMs);
    if (isOwn && stopping !== undefined)
      onAbort(stopping, () => void closeIfUnreachable(client, () => this.onApplicationShutdown()));
  }

  onApplicationShutdown(): Promise<void> {
    const graceMs = this.#shutdown?.graceLeftMs;
    return this.#ownClient?.close({ graceMs }) ?? this.#drain.close(undefined, graceMs);
  }

  /** Runs `method` under the lock. If an enclosing call holds the lock, it is re-entered. */
  run(
    client: Client,
    path: string,
    method: () => unknown,
    options: Pick<WithLockOptions, 'timeoutMs' | 'sessionTimeoutMs'>,
  ): Promise<unknown> {
    const enclosing = frames.getStore() ?? [];
    const same = enclosing.filter(({ lock }) => lock.client === client && lock.path === path);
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
    const call = outer.nested.then(() => (outer.lock.isLost() ? acquire() : enter(outer.lock, method)));
    outer.nested = call.catch(() => undefined);
    // Return another promise, so that a rejection that the caller ignores is still reported.
    return call.then();
  }

  async #acquire(client: Client, path: string, method: () => unknown, options: WithLockOptions): Promise<unknown> {
    const isNested = this.#drain.enclosing().length > 0;
    const stop = this.#drain.workSignal();
    let lock: Lock | undefined;
    using limit = this.#waits?.begin();
    const hold = (own: Held): Promise<unknown> => {
      limit?.[Symbol.dispose]();
      const held = withSignal(
        { token: own.token },
        derivedSignal(() => [own.signal, stop]),
      );
      return enter((lock = { client, path, held, isLost: () => hasEnded(own) }), method);
    };
    const task = { name: `The method with @Locked for ${path}`, path };
    using wait = joinSignals([limit?.signal, isNested ? undefined : this.#drain.closing]);
    const { signal } = wait;
    try {
      return await new Work(this.#drain, task).run(() => withLock(client, path, hold, { ...options, signal }));
    } finally {
      if (lock !== undefined) forget(lock);
    }
  }
}

/**
 * A timer of the method keeps its frame. If that still led to the holding, which has the async
 * context of the call before, a method that schedules its own next call would keep all of them.
 */
function forget(lock: Lock): void {
  lock.held = { token: lock.held.token, signal: AbortSignal.abort(RELEASED_REASON) };
  lock.isLost = IS_LOST;
}

/** Calls `method` in a new frame, and waits for nested calls that it did not await. */
async function enter(lock: Lock, method: () => unknown): Promise<unknown> {
  const frame: Frame = { lock, nested: NO_CALLS, isOpen: true };
  try {
    return await frames.run([...(frames.getStore() ?? []).filter(({ isOpen }) => isOpen), frame], method);
  } finally {
    for (let awaited; awaited !== frame.nested;) await (awaited = frame.nested);
    frame.isOpen = false;
    frame.nested = NO_CALLS;
  }
}
