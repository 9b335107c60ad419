import { setTimeout as delay } from 'node:timers/promises';
import { ClusterError } from './errors.js';

/** Options of {@link waitUntil}. */
export interface WaitOptions {
  /** Completes the error message "timed out waiting for ...". */
  readonly what: string;
  readonly timeoutMs: number;
  /** The polling interval. Default 20. */
  readonly intervalMs?: number | undefined;
  /** The hint of the timeout error. */
  readonly hint?: string | undefined;
  /** Aborts the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Polls `look` until it returns a value other than undefined, and resolves with that value. Rejects
 * if `look` throws.
 *
 * @throws ClusterError DEADLINE_EXCEEDED after `timeoutMs`.
 */
export async function waitUntil<T>(
  look: () => Promise<T | undefined> | T | undefined,
  options: WaitOptions,
): Promise<T> {
  const deadline = performance.now() + options.timeoutMs;
  for (;;) {
    options.signal?.throwIfAborted();
    const found = await look();
    if (found !== undefined) return found;
    const leftMs = deadline - performance.now();
    if (leftMs <= 0) {
      throw new ClusterError(
        'DEADLINE_EXCEEDED',
        `timed out after ${options.timeoutMs} ms waiting for ${options.what}`,
        options.hint ?? 'Check the servers with `zkl cluster status` and `zkl cluster logs <id>`.',
      );
    }
    await delay(Math.min(options.intervalMs ?? 20, leftMs), undefined, { signal: options.signal });
  }
}

/** A timeout and an abort signal for operations that wait. */
export interface WaitingOptions {
  /** Default 30,000. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
