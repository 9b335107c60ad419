import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { resolveOptions } from '../../options/resolve-options.ts';
import { Membership } from '../membership.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { MemberRequests } from './member-requests.ts';
import type { MembersController } from './members-controller.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['nothing', 2, 2],
  ['a cancellation', expect.objectContaining({ code: 'SHUTTING_DOWN' }), 1],
  ['a stop', expect.objectContaining({ code: 'SHUTTING_DOWN' }), 1],
])('repeats a request only if it is still wanted after the pause: %s', async (event, result, attempts) => {
  const options = resolveOptions({});
  const core = { options, membership: new Membership(1, options.members), node: { status: { role: 'leading' } } };
  const handle = vi.fn().mockResolvedValueOnce({ kind: 'retry' }).mockResolvedValue({ kind: 'done', id: 2 });
  const requests = new MemberRequests(core as ReplicaCore, { handle } as unknown as MembersController);
  let isCancelled = false;
  const sending = requests.send({ kind: 'remove', ids: [2] }, performance.now() + 1_000, () => isCancelled);
  await vi.advanceTimersByTimeAsync(1);
  isCancelled = event === 'a cancellation';
  if (event === 'a stop') requests.stop();
  await vi.advanceTimersByTimeAsync(100);
  expect([await sending, handle.mock.calls.length]).toEqual([result, attempts]);
});
