import { setTimeout as delay } from 'node:timers/promises';

/**
 * How long a test waits for something that normally takes a moment, in milliseconds. It only turns
 * a hang into a readable failure, so it is long enough for an overloaded machine.
 */
export const PATIENCE_MS = 60_000;

/**
 * For a timeout that must play no part in a test. Code that wrongly waits for it runs into the
 * test's own limit, so the test needs no stopwatch.
 */
export const NEVER_MS = 600_000;

const POLL_MS = 5;

type Condition<T> = () => T | false | undefined | Promise<T | false | undefined>;

/**
 * Polls `condition` until it returns something other than false or undefined, and resolves with
 * that value. Without a description, the timeout error quotes the source of the condition.
 */
export function until<T>(condition: Condition<T>, timeoutMs?: number): Promise<T>;
export function until<T>(what: string, condition: Condition<T>, timeoutMs?: number): Promise<T>;
export async function until<T>(
  what: string | Condition<T>,
  condition?: Condition<T> | number,
  timeoutMs = PATIENCE_MS,
): Promise<T> {
  if (typeof what === 'function') return until(String(what), what, condition as number | undefined);
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const value = await (condition as Condition<T>)();
    if (value !== false && value !== undefined) return value;
    if (performance.now() > deadlineMs) throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`);
    await delay(POLL_MS);
  }
}

/** Awaits a promise as `until` awaits a condition: rejects if it is pending after `PATIENCE_MS`. */
export async function eventually<T>(what: string, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const onSettled = (): boolean => (isSettled = true);
  promise.then(onSettled, onSettled);
  await until(what, () => isSettled);
  return promise;
}
