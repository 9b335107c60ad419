import { Semaphore, type Session } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';

const STEPS_MAX = 8;

/** Spreads the waiters over the sessions, and counts their reads and watches for one release. */
export async function readsForRelease(
  holder: Session,
  sessions: readonly Session[],
  path: string,
  waiters: number,
  permits = 5,
): Promise<number> {
  const held = await Promise.all(Array.from({ length: permits }, () => new Semaphore(holder, path, permits).acquire()));
  // Each step of a waiter is one request on its session's stream, which a later read follows.
  const settle = async (): Promise<void> => {
    for (let step = 0; step < STEPS_MAX; step++) await Promise.all(sessions.map((session) => session.get('/')));
  };
  let granted = 0;
  for (let at = 0; at < waiters; at++) {
    new Semaphore(sessions[at % sessions.length]!, path, permits).acquire().then(
      () => (granted += 1),
      () => undefined,
    );
  }
  await settle();
  expect((await holder.exists(`${path}/queue`))?.numChildren).toBe(sessions.length);
  const prototype = Object.getPrototypeOf(holder) as Session;
  const methods = ['multiRead', 'listChildren', 'children', 'exists', 'watch'] as const;
  const spies = methods.map((method) => vi.spyOn(prototype, method));
  await held[0]!.release();
  await settle();
  expect(granted).toBe(1);
  // A holder begins to watch its own permit after a delay, whatever the queue does.
  const isOwnPermit = (target: unknown): boolean => typeof target === 'string' && target.includes('/permit-');
  const calls = spies.flatMap(({ mock }): unknown[][] => mock.calls);
  const reads = calls.filter(([target]) => !isOwnPermit(target)).length;
  for (const spy of spies) spy.mockRestore();
  return reads;
}
