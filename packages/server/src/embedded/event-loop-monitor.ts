import { randomBytes } from 'node:crypto';
import type { Logger } from '../base/logging/logger.ts';

const TICK_MS = 100;
/** The default election timeout: a longer pause costs a leader its leadership. */
const DELAY_MS_MAX = 500;
const REPEAT_MS = 60_000;
const ADVICE = 'Pass childProcess: true to createServer, so that the application cannot delay the server';

/**
 * Warns when the application blocks the event loop or fills the thread pool that it shares with a
 * server. Returns a function that stops the monitor.
 *
 * @param runInPool - Runs a trivial job in the thread pool. It must not depend on the disk.
 */
export function monitorHost(logger: Logger, runInPool = (done: () => void): void => randomBytes(1, done)): () => void {
  const quietUntilMs = { loop: 0, pool: 0 };
  let tickAtMs = performance.now();
  /** Counted in ticks, because a blocked event loop also delays the job's callback. */
  let queuedMs: number | undefined;
  const isDue = (kind: keyof typeof quietUntilMs, delayMs: number): boolean => {
    if (delayMs < DELAY_MS_MAX || tickAtMs < quietUntilMs[kind]) return false;
    quietUntilMs[kind] = tickAtMs + REPEAT_MS;
    return true;
  };
  const timer = setInterval(() => {
    const delayMs = Math.round(performance.now() - tickAtMs);
    tickAtMs = performance.now();
    if (isDue('loop', delayMs)) {
      const message = `the event loop was blocked for about ${delayMs} ms, which delays writes and can cause elections`;
      logger.warn({ event: 'event_loop_blocked', delayMs }, `${message}. ${ADVICE}`);
    }
    if (queuedMs === undefined) {
      queuedMs = 0;
      return runInPool(() => (queuedMs = undefined));
    }
    queuedMs += TICK_MS;
    if (isDue('pool', queuedMs)) {
      const message = `the thread pool has been full for ${queuedMs} ms, so the server cannot write its log`;
      logger.warn({ event: 'thread_pool_full', delayMs: queuedMs }, `${message}. ${ADVICE}`);
    }
  }, TICK_MS).unref();
  return () => clearInterval(timer);
}
