import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import type { Session } from '../../../client/api/session.ts';
import { paced } from './request-pacing.ts';

it('steps beyond the window wait, survive a failure, and do not start after an abort', async () => {
  const [session, kept, retired] = [{} as Session, new AbortController(), new AbortController()];
  const response = Promise.withResolvers<void>();
  const step = vi.fn(() => response.promise);
  const results = Array.from({ length: 600 }, (_, index) =>
    paced(session, (index < 500 ? kept : retired).signal, step),
  );
  await setImmediate();
  expect(step).toHaveBeenCalledTimes(256);
  retired.abort();
  response.reject(new Error('refused'));
  await Promise.allSettled(results);
  expect(step).toHaveBeenCalledTimes(500);
});
