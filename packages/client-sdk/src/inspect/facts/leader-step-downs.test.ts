import { Role } from '@zkl/protocol/lean';
import { expect, it } from 'vitest';
import { lostLeadershipsOf } from './leader-step-downs.ts';

it.each([
  ['a leader that was cut off', Role.LEADING, Role.LOOKING, 'the quorum is silent', 0, 1],
  ['the same long ago', Role.LEADING, Role.LOOKING, 'the quorum is silent', 600_000, 0],
  ['a leader that shuts down', Role.LEADING, Role.LOOKING, 'stopping', 0, 0],
  ['a transfer, with the reason of an earlier election', Role.LEADING, Role.FOLLOWING, 'the quorum is silent', 0, 0],
  ['a follower whose leader was restarted', Role.FOLLOWING, Role.LOOKING, 'the leader is silent', 0, 0],
])('%s', (_, before, after, reason, nowMs, count) => {
  const change = { atMs: 0, epoch: 1, leaderId: 1 };
  const changes = [
    { ...change, role: before, serving: true, reason: '' },
    { ...change, role: after, serving: false, reason },
  ];
  expect(lostLeadershipsOf(changes, nowMs)).toHaveLength(count);
});
