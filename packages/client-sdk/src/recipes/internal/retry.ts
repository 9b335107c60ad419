import type { Mirror } from '../../base/api/mirror.ts';
import type { Calls } from '../../client/api/calls.ts';
import type { Client } from '../../client/api/client.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import type { Session, SessionOptions } from '../../client/api/session.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import { diagnosticsOf, drainOf, openSessionOf } from './internals-of.ts';

/** The delay between failed attempts, in milliseconds. */
const PAUSE_MS = 250;

/**
 * Returns the function that a retry loop awaits after each error. It waits before the next attempt,
 * and reports a loop that has been failing for the client's timeout.
 */
export function createRetryDelay(
  calls: object,
  signal: AbortSignal | undefined,
  { waitsFromStart = false }: { waitsFromStart?: boolean } = {},
): (error: unknown) => Promise<void> {
  const report = diagnosticsOf(calls).trackRetries(waitsFromStart);
  return (error) => {
    report(error);
    return pause(signal);
  };
}

/** Whether an error is transient: the cluster was unavailable, or a session has ended. */
export function isTransient(error: unknown): boolean {
  return isZklError(error) && (error.retryable || error.code === 'SESSION_EXPIRED' || error.code === 'SESSION_MOVED');
}

/**
 * Opens a session, retrying for as long as the cluster is unavailable. After the timeout of a
 * shutdown it makes only one more attempt, so that an outage cannot keep the process alive.
 *
 * @param finalCode - An error code that is not retried, although it is transient.
 * @throws `ABORTED` if the signal is aborted, `CLIENT_CLOSED`, and any other non-transient error.
 */
export async function openSessionWithRetry(
  client: Pick<Client, 'session'>,
  options: SessionOptions,
  finalCode?: string,
): Promise<Session> {
  let pauseAfter: ReturnType<typeof createRetryDelay> | undefined;
  for (;;) {
    const isLast = drainOf(client).isOverdue;
    const opening = openSessionOf(client, options);
    pauseAfter ??= createRetryDelay(client, options.signal, { waitsFromStart: true });
    try {
      return await opening;
    } catch (error) {
      if (isLast || options.signal?.aborted === true || !isTransient(error)) throw error;
      if (isZklError(error) && error.code === finalCode) throw error;
      await pauseAfter(error);
    }
  }
}

/** Opens a mirror, retrying for as long as the cluster is unavailable. */
export async function openMirrorWithRetry(calls: Pick<Calls, 'mirror'>, path: string): Promise<Mirror> {
  const { graceOver } = drainOf(calls);
  const pauseAfter = createRetryDelay(calls, graceOver, { waitsFromStart: true });
  for (;;) {
    try {
      return await calls.mirror(path);
    } catch (error) {
      if (!isZklError(error) || !error.retryable || error.code === 'TOO_MANY_WATCHES') throw error;
      await pauseAfter(error);
      graceOver.throwIfAborted();
    }
  }
}

/** Waits between two attempts. Returns early if the signal is aborted. */
export async function pause(signal: AbortSignal | undefined, delayMs = PAUSE_MS): Promise<void> {
  using pausing = joinSignals([signal], delayMs);
  await new Promise<void>((resolve) => {
    onAbort(pausing.signal, resolve);
  });
}
