import { expect, it, vi } from 'vitest';
import { badArguments } from '../../base/options/validate.ts';
import type { Session } from '../../client/api/session.ts';
import { closedError } from '../../engine/work/shutdown-drain.ts';
import { createReadyPromise } from './ready-promise.ts';

const REFUSED = badArguments('The session timeout is not granted', 'Ask for less');

// A job that can never get a session must end the process, even if nobody awaits `ready`.
it.each([
  ['a refused session', REFUSED, undefined, false],
  ['a refusal within a session', REFUSED, {} as Session, true],
  ['a closed client', closedError(), undefined, true],
])('the rejection for %s is marked as handled, or not', async (_, error, session, isHandled) => {
  const ready = createReadyPromise();
  const handle = vi.spyOn(ready.promise, 'catch');
  ready.reject(error, session);
  expect(handle.mock.calls.length > 0).toBe(isHandled);
  await expect(ready.promise).rejects.toBe(error);
});
