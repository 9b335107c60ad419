/**
 * Runs an in-memory cluster under fake timers. All of its I/O goes through `setImmediate`, which
 * stays real, so nothing more can happen once no immediate is pending.
 */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { vi } from 'vitest';
import { fakeClock } from '../../../tools/testing/fake-clock.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const TICK_MS = 5;
const ITERATIONS_MAX = 10_000;

export function stopClock(): void {
  fakeClock();
  hashSynchronously();
}

/** A new session hashes its secret in the thread pool, for which the fake timers would not wait. */
export function hashSynchronously(): void {
  vi.spyOn(crypto.subtle, 'digest').mockImplementation((_, data) => {
    const hash = createHash('sha256').update(data as Uint8Array);
    return Promise.resolve(Uint8Array.from(hash.digest()).buffer);
  });
}

/** Resolves when the server and its clients have done all that they can do without a timer. */
export async function untilIdle(): Promise<void> {
  // The continuations of the last immediate may run after the first check, and schedule another.
  for (let count = 0, idleCount = 0; idleCount < 2; count++) {
    if (count === ITERATIONS_MAX) throw new Error('The event loop never becomes idle');
    await setImmediate();
    idleCount = process.getActiveResourcesInfo().includes('Immediate') ? 0 : idleCount + 1;
  }
}

export function advance(ms: number): Promise<void> {
  vi.advanceTimersByTime(ms);
  return untilIdle();
}

/** Awaits a promise, and advances the clock whenever nothing else can settle it. */
export async function withClock<T>(promise: Promise<T>): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => (isSettled = true));
  await untilIdle();
  for (let passedMs = 0; passedMs < PATIENCE_MS; passedMs += TICK_MS) {
    if (isSettled) return promise;
    await advance(TICK_MS);
  }
  throw new Error(`A call is still pending after ${PATIENCE_MS} ms of fake time`);
}

/** Lets time pass, inside {@link withClock}. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
