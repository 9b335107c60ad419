import { setTimeout as delay } from 'node:timers/promises';
import { TestClusterError } from './errors.ts';

/**
 * Polls `condition` until it returns a value other than undefined. Rejects with `DEADLINE_EXCEEDED`
 * after `timeoutMs`.
 */
export async function waitUntil<T>(what: string, timeoutMs: number, condition: () => T | undefined): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const value = condition();
    if (value !== undefined) return value;
    if (performance.now() > deadlineMs) {
      throw new TestClusterError('DEADLINE_EXCEEDED', `timed out after ${timeoutMs} ms waiting for ${what}`);
    }
    await delay(1);
  }
}
