import { randomFill } from 'node:crypto';
import timers from 'node:timers';

/** Far below the time after which a server withdraws, or a call times out. */
const NUDGE_EVERY_MS = 200;
/** Nudges must not pile up while a hung disk occupies every thread. */
const PENDING_NUDGES_MAX = 8;

// The thread pool runs in real time, so a test's fake timers must not count or drive this timer.
const { setInterval, clearInterval } = timers;

// A process has one thread pool, so all users share one timer.
const users = new Set<Disposable>();
let timer: NodeJS.Timeout | undefined;
let pendingNudges = 0;

/**
 * Submits an empty job to Node's thread pool at short intervals, until the result is disposed of.
 * It does not keep the process alive.
 *
 * glibc 2.27 to 2.40 can lose the wake-up of a thread (bug 25847). The job then waits until the
 * next one is submitted, which never happens in a program that makes one call at a time, as a log
 * does. Nudging regardless of pending calls costs those calls nothing, and also covers the jobs
 * that are not file calls, such as DNS lookups.
 */
export function nudgeThreadPool(): Disposable {
  const user: Disposable = {
    [Symbol.dispose]: () => {
      if (users.delete(user) && users.size === 0) clearInterval(timer);
    },
  };
  if (users.size === 0) timer = setInterval(nudge, NUDGE_EVERY_MS).unref();
  users.add(user);
  return user;
}

function nudge(): void {
  if (pendingNudges === PENDING_NUDGES_MAX) return;
  pendingNudges += 1;
  randomFill(new Uint8Array(1), () => (pendingNudges -= 1));
}
