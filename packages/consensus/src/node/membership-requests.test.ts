import { expect, it, vi } from 'vitest';
import { MembershipRequests } from './membership-requests.ts';

it('a stop gives each change its true outcome: committed, in progress, or not begun', async () => {
  const requests = new MembershipRequests(vi.fn());
  const zxid = { epoch: 1, counter: 2 };
  const change = { members: [] } as unknown as Parameters<MembershipRequests['change']>[0];
  const outcomes = Promise.allSettled([1, 2, 3].map(() => requests.change(change)));
  requests.settle({
    changes: [{ ticket: requests.next()!.ticket, outcome: { kind: 'committed', zxid } }],
    transfers: [],
  });
  requests.next();
  requests.endAll();
  expect(await outcomes).toMatchObject([
    { value: zxid },
    { reason: { outcome: 'unknown' } },
    { reason: { outcome: 'refused' } },
  ]);
});
