import { Semaphore, type Session } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { settle } from './scene.js';

/** Spreads the waiters over the sessions, and counts their reads and watches for one release. */
export async function readsForRelease(
  holder: Session,
  sessions: readonly Session[],
  path: string,
  waiters: number,
  permits = 5,
): Promise<number> {
  const held = await Promise.all(Array.from({ length: permits }, () => new Semaphore(holder, path, permits).acquire()));
  let granted = 0;
  for (let at = 0; at < waiters; at++) {
    new Semaphore(sessions[at % sessions.length]!, path, permits).acquire().then(
      () => (granted += 1),
      () => undefined,
    );
  }
  await settle();
  expect((await holder.exists(`${path}/queue`))?.numChildren).toBe(sessions.length);
  const spies = (['multiRead', 'listChildren', 'children', 'exists', 'watch'] as const).flatMap((method) =>
    sessions.map((session) => vi.spyOn(session, method)),
  );
  await held[0]!.release();
  await settle();
  expect(granted).toBe(1);
  const reads = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  for (const spy of spies) spy.mockRestore();
  return reads;
}
