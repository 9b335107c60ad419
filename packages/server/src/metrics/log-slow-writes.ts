import type { LogStore } from '@zkl/consensus';
import type { Logger } from '../base/logging/logger.ts';

const CHECK_MS = 1_000;
/** A write that is pending for this long is logged. A healthy disk stalls for less. */
const PENDING_MS_MAX = 5_000;
/** A disk that hangs, or that is always this slow, is logged once per this interval. */
const LOG_REPEAT_MS = 60_000;

/**
 * Logs a write of the log that stays pending, and its end. A server withdraws only if a quorum can
 * write without it, so for a single server, or one of the last two, this is the only sign.
 *
 * @returns A function that stops the checks.
 */
export function logSlowWrites(store: Pick<LogStore, 'pendingWriteMs'>, logger: Logger, dataFolder: string): () => void {
  let previousMs = 0;
  let quietMs = 0;
  let isLogged = false;
  const check = (): void => {
    const pendingMs = Math.round(store.pendingWriteMs ?? 0);
    // After a pause of the process, timers run before a write's callback, so two checks must agree.
    const isOverdue = previousMs >= PENDING_MS_MAX - CHECK_MS && pendingMs >= PENDING_MS_MAX;
    quietMs -= CHECK_MS;
    if (isLogged && pendingMs < previousMs) {
      isLogged = false;
      logger.info(
        { event: 'write_pending_no_more', pendingMs: previousMs },
        `the pending write of the log has ended, after about ${Math.round(previousMs / 1_000)} s`,
      );
    } else if (isOverdue && quietMs <= 0) {
      isLogged = true;
      quietMs = LOG_REPEAT_MS;
      logger.error(
        { event: 'write_pending', pendingMs, dataFolder },
        `a write of the log has been waiting for the disk of ${dataFolder} for ${Math.round(pendingMs / 1_000)} s, and this server stores nothing until it ends: check that disk and the kernel's log, and start any server that is down. If the server is embedded, other work may occupy Node's thread pool: set childProcess`,
      );
    }
    previousMs = pendingMs;
  };
  const timer = setInterval(check, CHECK_MS).unref();
  return () => clearInterval(timer);
}
