import { expect, it } from 'vitest';
import { Membership } from './membership.js';
import { logList, memberListOf } from './test-member-lists.js';

const membersOf = (...ids: number[]) => new Map(ids.map((id) => [id, { host: 'localhost', port: 7_000 + id }]));

it.each([
  { ids: [1], present: [1], isQuorum: true },
  { ids: [1, 2], present: [1], isQuorum: false },
  { ids: [1, 2, 3], present: [1, 3], isQuorum: true },
  { ids: [1, 2, 3], present: [1, 4, 5], isQuorum: false },
  { ids: [1, 2, 3, 4], present: [1, 2], isQuorum: false },
  { ids: [1, 2, 3, 4], present: [2, 3, 4], isQuorum: true },
])('$present of the members $ids is a quorum: $isQuorum', ({ ids, present, isQuorum }) => {
  expect(new Membership(1, membersOf(...ids)).isQuorum((id) => present.includes(id))).toBe(isQuorum);
});

it('answers from the new list by the time it notifies a listener', () => {
  const membership = new Membership(2, membersOf(1, 2, 3));
  const seen: unknown[] = [];
  membership.onChange(() => seen.push([membership.peers, membership.isQuorum((id) => id <= 2)]));
  logList(membership, memberListOf([[1, 2, 3, 4, 10]]));
  expect(seen).toEqual([[[1, 3, 4, 10], false]]);
});
