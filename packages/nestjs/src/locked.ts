import { AsyncLocalStorage } from 'node:async_hooks';
import { withLock, type AcquireOptions, type Held } from '@zkl/client-sdk/recipes/with-lock';
import { clientOf } from './client.js';
import { wrapMethod } from './wrap-method.js';

const held = new AsyncLocalStorage<Held>();

/**
 * Runs the method under a distributed lock, so only one call runs at a time across all instances.
 * Other calls wait in order of arrival. If the lock is lost during a call, the call rejects with
 * `LOCK_LOST` after the method has finished; use {@link currentLock} to stop early.
 *
 * @param name - The name of the lock, which is stored at `/locks/<name>`. Pass a function of the
 *   method's arguments to use a separate lock per entity.
 * @param options - `timeoutMs` limits the wait for the lock. On timeout the call rejects with a
 *   `DOMException` named `TimeoutError`.
 *
 * @example
 * ```ts
 * import { Injectable } from '@nestjs/common';
 * import { currentLock, Locked } from '@zkl/nestjs';
 *
 * @Injectable()
 * class Invoices {
 *   @Locked((id: string) => `invoice-${id}`, { timeoutMs: 10_000 })
 *   async pay(id: string): Promise<void> {
 *     await fetch(`https://example.org/pay/${id}`, { signal: currentLock()?.signal ?? null });
 *   }
 * }
 * ```
 */
export function Locked<A extends never[]>(
  name: string | ((...args: A) => string),
  options: Pick<AcquireOptions, 'timeoutMs'> = {},
): MethodDecorator {
  return wrapMethod(
    (method, called) =>
      async function (this: unknown, ...args) {
        const lock = typeof name === 'function' ? name(...(args as A)) : name;
        const path = `/locks/${encodeURIComponent(lock)}`;
        return withLock(clientOf(this, called), path, (own) => held.run(own, () => method.apply(this, args)), options);
      },
  );
}

/**
 * Returns the lock that the enclosing {@link Locked} method holds: its fencing `token`, and a
 * `signal` that is aborted if the lock is lost. Undefined outside such a method.
 */
export function currentLock(): Held | undefined {
  return held.getStore();
}
