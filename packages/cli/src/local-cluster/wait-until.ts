import { setTimeout as delay } from 'node:timers/promises';
import { onAbort } from '@zkl/client-sdk/internal/signals';
import { ClusterError } from './errors.ts';

/** How long a poll may continue after the deadline: longer than its requests to servers take. */
const LATE_MS_MAX = 5_000;
/** The same after an abort. A poll that does end must not overlap the caller's cleanup. */
const ABORTED_MS_MAX = 1_000;

// It describes the process, whose exit waits for every file call.
let hasAbandoned = false;

/** Whether a wait of this process has given up on work that does not end. */
export function hasAbandonedWork(): boolean {
  return hasAbandoned;
}

/** A poll has not returned, so nothing is known about what was awaited. */
class PollTimeout extends ClusterError {}

/** Whether {@link waitUntil} has polled until its deadline, and each poll has found nothing. */
export function isUnmetInTime(error: unknown): boolean {
  return error instanceof ClusterError && error.code === 'DEADLINE_EXCEEDED' && !(error instanceof PollTimeout);
}

/** Options of {@link waitUntil}. */
export interface WaitOptions {
  /** Completes the error message "timed out waiting for ...". */
  readonly what: string;
  readonly timeoutMs: number;
  /** The polling interval. Default 20. */
  readonly intervalMs?: number | undefined;
  /** Aborts the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Polls `look` until it returns a value other than undefined, and resolves with that value. Rejects
 * if `look` throws. A `look` that hangs, as a file call can, is abandoned soon after the deadline
 * or the abort.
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
    const found = await unlessHung(Promise.resolve(look()), deadline - performance.now(), options);
    if (found !== undefined) return found;
    const leftMs = deadline - performance.now();
    if (leftMs <= 0) {
      throw new ClusterError(
        'DEADLINE_EXCEEDED',
        `timed out after ${options.timeoutMs} ms waiting for ${options.what}`,
        'Check the servers with `zkl cluster status` and `zkl cluster logs <id>`.',
      );
    }
    await delay(Math.min(options.intervalMs ?? 20, leftMs), undefined, { signal: options.signal });
  }
}

async function unlessHung<T>(poll: Promise<T>, leftMs: number, { what, timeoutMs, signal }: WaitOptions): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const hung = new Promise<never>((_, reject) => {
    const message = `timed out after ${timeoutMs} ms waiting for ${what}, because a file call or a request does not return`;
    const giveUp = (): void =>
      abandon(reject, new PollTimeout('DEADLINE_EXCEEDED', message, "Check the disk of the cluster's directory."));
    // With a single timer, a process that was paused would give up before it sees the result.
    timer = setTimeout(() => (timer = setTimeout(giveUp, LATE_MS_MAX)), Math.min(Math.max(0, leftMs), 2 ** 31 - 1));
  });
  try {
    return await unlessAborted(Promise.race([poll, hung]), signal);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Awaits work that cannot be cancelled. Rejects with the signal's reason if the work has not ended
 * soon after an abort.
 */
export async function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  let timer: NodeJS.Timeout | undefined;
  let leave: (() => void) | undefined;
  const aborted = new Promise<never>((_, reject) => {
    leave = onAbort(signal, () => (timer = setTimeout(abandon, ABORTED_MS_MAX, reject, signal.reason)));
  });
  try {
    return await Promise.race([work, aborted]);
  } finally {
    leave?.();
    clearTimeout(timer);
  }
}

function abandon(reject: (reason: unknown) => void, reason: unknown): void {
  hasAbandoned = true;
  reject(reason);
}

/** A timeout and an abort signal for operations that wait. */
export interface WaitingOptions {
  /** Default 30,000. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
