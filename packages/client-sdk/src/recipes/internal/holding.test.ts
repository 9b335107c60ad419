import { expect, it } from 'vitest';
import type { Session } from '../../client/api/session.js';
import { SessionHolding } from './holding.js';

it('what goes with its session was not taken away by somebody, whichever is heard of first', async () => {
  const session = new AbortController();
  const told: (() => void)[] = [];
  const holding = new SessionHolding(
    { signal: session.signal } as Session,
    1n,
    () => Promise.resolve(),
    (callback) => {
      told.push(callback);
      return () => undefined;
    },
  );
  await expect.poll(() => told.length).toBe(1);
  const reason = new Error('the session was closed');
  session.abort(reason);
  told[0]!();
  expect(holding.signal.reason).toBe(reason);
});
