import { isZklError } from '../../../base/api/zkl-error.ts';
import { joinSignals } from '../../../base/signals/join-signals.ts';
import type { Client } from '../../../client/api/client.ts';
import type { Session } from '../../../client/api/session.ts';
import { trackRun } from './hot-reload-duplicates.ts';
import { deferredCloseOf, diagnosticsOf, drainOf, internalsOf } from '../internals-of.ts';
import { openSessionWithRetry } from '../retry.ts';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';

/** How long to wait for a session to close. After that, closing continues in the background. */
const CLOSE_MS = 1_000;

/** One session of a recipe that runs until it is stopped. */
export interface RenewedSession {
  readonly session: Session;
  /** Aborted when the application stops the recipe or closes the client. */
  readonly stop: AbortSignal;
}

/**
 * Yields a new session for each iteration, however long the cluster is unavailable, and closes it
 * after the loop's body. Finishes when the signal is aborted or the client is closed.
 *
 * @param path - The path of the recipe.
 * @param timeoutMs - The session timeout. Default: that of the client.
 */
export async function* renewedSessions(
  client: Pick<Client, 'session'>,
  path: string,
  timeoutMs: number | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<RenewedSession, void, undefined> {
  const shutdown = drainOf(client).workSignal('open-ended');
  using opening = joinSignals([signal, shutdown]);
  const finishRun = trackRun(client, path);
  try {
    while (!opening.signal.aborted) {
      const session = await openSessionWithRetry(client, { timeoutMs, signal: opening.signal });
      // The drain behind a wrapper was not known before its first session.
      using stop = joinSignals([opening.signal, drainOf(session).workSignal('open-ended')]);
      try {
        if (!stop.signal.aborted) yield { session, stop: stop.signal };
      } finally {
        deferredCloseOf(session)?.allow();
        // The close would overtake a release that still waits for the client's writes.
        const releasing = internalsOf(session).caller?.handover.lastWait;
        if (releasing !== undefined) await releasing;
        await session.close({ ...IGNORED_BY_HANDOVERS, timeoutMs: CLOSE_MS });
      }
      if (stop.signal.aborted) break;
    }
  } catch (error) {
    if (!opening.signal.aborted && !drainOf(client).isOverdue && !isZklError(error, 'CLIENT_CLOSED')) throw error;
  } finally {
    finishRun();
  }
  // The recipe finishes without an error, so a function around it cannot tell that it was stopped.
  if (signal?.aborted !== true) drainOf(client).interruptCallers();
  const { failure } = diagnosticsOf(client);
  if (failure !== undefined) throw failure;
}
