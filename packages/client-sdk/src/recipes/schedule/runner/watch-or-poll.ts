import { isZklError } from '../../../base/api/zkl-error.ts';
import type { Session } from '../../../client/api/session.ts';
import { diagnosticsOf } from '../../internal/internals-of.ts';
import { pause } from '../../internal/retry.ts';

/** A job polls after a tenth of the time that it has waited, within these limits. */
const POLL_MS_MIN = 250;
const POLL_MS_MAX = 5_000;

/** Thousands of jobs can share a session, and one report covers them all. */
const reported = new WeakSet<Session>();

/**
 * Repeats a wait for as long as the server refuses its watch. The job keeps its queue entry and its
 * timer meanwhile, so it still runs, and writes nothing while it is idle.
 *
 * @param wait - In a repeat, it must read what it waits for before it watches that.
 */
export async function watchOrPoll<T>(
  session: Session,
  path: string,
  signal: AbortSignal,
  wait: (isRepeat: boolean) => Promise<T>,
): Promise<T> {
  const startMs = performance.now();
  for (let isRepeat = false; ; isRepeat = true) {
    try {
      return await wait(isRepeat);
    } catch (err) {
      if (!isZklError(err, 'TOO_MANY_WATCHES')) throw err;
      if (!reported.has(session))
        diagnosticsOf(session).report(
          { event: 'recipe_failed', path, err },
          "Each scheduled job needs a watch. Jobs beyond the servers' limit poll instead, and can start late. Raise limits.watchesPerStreamMax above the number of jobs, and limits.watchesMax above that of all instances together",
        );
      reported.add(session);
    }
    await pause(signal, Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, (performance.now() - startMs) / 10)));
    signal.throwIfAborted();
  }
}
