/**
 * Thousands of jobs start, change or become due together. If they all sent their requests at once,
 * they would block the event loop, delay the session's other calls, and keep their temporary
 * objects for long enough that the heap doubles.
 */
import type { Session } from '../../../client/api/session.ts';

const STEPS_MAX = 256;

/** A step starts when the one that was `STEPS_MAX` places ahead of it has settled. */
interface Window {
  readonly settled: (Promise<void> | undefined)[];
  next: number;
  unsettled: number;
}

const windows = new WeakMap<Session, Window>();

/**
 * @param signal - Keeps the step from starting.
 * @param step - Must wait only for the cluster, which responds to a session in order.
 */
export function paced<T>(session: Session, signal: AbortSignal, step: () => Promise<T>): Promise<T> {
  const start = (): Promise<T> => (signal.aborted ? Promise.reject(signal.reason as Error) : step());
  const window = windows.get(session) ?? { settled: [], next: 0, unsettled: 0 };
  windows.set(session, window);
  window.unsettled += 1;
  // A promise keeps the async context of its job, so an idle session must keep none.
  const onSettled = (): void => {
    window.unsettled -= 1;
    if (window.unsettled === 0) windows.delete(session);
  };
  const result = window.settled[window.next]?.then(start) ?? start();
  window.settled[window.next] = result.then(onSettled, onSettled);
  window.next = (window.next + 1) % STEPS_MAX;
  return result;
}
