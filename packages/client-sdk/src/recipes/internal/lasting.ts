import type { Client } from '../../client/api/client.js';
import { isZklError } from '../../base/api/zkl-error.js';
import type { Session, SessionOptions } from '../../client/api/session.js';
import { joinSignals } from '../../base/signals/join-signals.js';
import { onAbort } from '../../base/signals/on-abort.js';

/** The delay between failed attempts, in milliseconds. */
const PAUSE_MS = 250;

/** Whether an error is transient: the cluster was unavailable, or a session has ended. */
export function isPassing(error: unknown): boolean {
  return isZklError(error) && (error.retryable || error.code === 'SESSION_EXPIRED' || error.code === 'SESSION_MOVED');
}

/**
 * Opens a session, retrying for as long as the cluster is unavailable.
 *
 * @throws `ABORTED` if the signal is aborted, `CLIENT_CLOSED`, and any other non-transient error.
 */
export async function openPatiently(client: Pick<Client, 'session'>, options: SessionOptions): Promise<Session> {
  for (;;) {
    try {
      return await client.session(options);
    } catch (error) {
      if (options.signal?.aborted === true || !isPassing(error)) throw error;
      await pause(options.signal);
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
