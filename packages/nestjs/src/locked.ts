import type { WithLockOptions } from '@zkl/client-sdk/recipes/with-lock';
import { clientOf, giveOptional } from './client-injection.ts';
import { LockedCalls } from './locked-calls.ts';
import { wrapMethod } from './wrap-method.ts';
import { checkSetupArguments } from '@zkl/client-sdk/internal';

/** The property in which Nest injects the application's {@link LockedCalls}. */
const calls = Symbol('the locked calls of @zkl/nestjs');

/**
 * Runs the method under a distributed lock, so only one call runs at a time across all instances.
 * Other calls wait in order of arrival. If the lock is lost during a call, the call rejects with
 * `LOCK_LOST` after the method has finished; use `currentLock` to stop early.
 *
 * The lock is re-entrant: a call that starts in the async context of a running call with the same
 * name shares its lock. Such nested calls run one at a time, without a timeout, and the outer call
 * settles and releases the lock only after they have finished.
 *
 * @param name - The name of the lock, which is stored at `/locks/<name>`. Pass a function of the
 *   method's arguments to use a separate lock per entity.
 * @param options - `timeoutMs` limits the wait for the lock. On timeout the call rejects with a
 *   `DOMException` named `TimeoutError`. `sessionTimeoutMs` is for a method that blocks.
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
 *     const { signal } = currentLock()!;
 *     // No lock can prevent a second call, so the key must prevent a second payment.
 *     const request = { method: 'POST', headers: { 'idempotency-key': `pay-${id}` }, signal };
 *     const response = await fetch(`https://example.org/pay/${id}`, request);
 *     if (!response.ok) throw new Error(`HTTP ${response.status}`);
 *   }
 * }
 * ```
 */
export function Locked<A extends never[]>(
  name: string | ((...args: A) => string),
  options: Pick<WithLockOptions, 'timeoutMs' | 'sessionTimeoutMs'> = {},
): MethodDecorator {
  checkSetupArguments('Locked(name, options)', options, arguments[2]);
  const decorate = wrapMethod(
    (method, called) =>
      async function (this: { readonly [calls]?: LockedCalls }, ...args) {
        const lock = typeof name === 'function' ? name(...(args as A)) : name;
        const client = clientOf(this, called);
        // A test may provide `ZKL_CLIENT` without the module, and then has no shutdown to track.
        const locked = this[calls] ?? new LockedCalls(client, false);
        return locked.run(client, `/locks/${encodeURIComponent(lock)}`, () => method.apply(this, args), options);
      },
  );
  return (prototype, key, descriptor) => {
    decorate(prototype, key, descriptor);
    giveOptional(prototype, calls, LockedCalls);
  };
}
