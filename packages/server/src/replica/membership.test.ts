import { expect, it } from 'vitest';
import { Membership } from './membership.ts';
import { logList, memberListOf } from '../testing/test-member-lists.ts';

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

it('has no members and no quorum on a server that the configured list lacks', () => {
  const membership = new Membership(4, membersOf(1, 2, 3));
  expect([membership.ids, membership.initialIds, membership.isQuorum(() => true)]).toEqual([[], [], false]);
});

it('counts both voter sets during a change, and no observer', () => {
  const membership = new Membership(1, membersOf(1));
  logList(
    membership,
    memberListOf(
      [
        [1, 2, 3],
        [3, 4, 5, 6, 7],
      ],
      [8],
    ),
  );
  expect([membership.voters, membership.isSettled]).toEqual([[1, 2, 3, 4, 5, 6, 7], false]);
  expect(membership.isQuorum((id) => id >= 3)).toBe(false);
  expect([membership.failuresTolerated(() => true), membership.failuresTolerated((id) => id > 1)]).toEqual([1, 0]);
});

it('keeps the committed list while a later one is appended and truncated', () => {
  const membership = new Membership(1, membersOf(1));
  logList(membership, memberListOf([[1]], [2]));
  const committed = membership.committed!;
  logList(membership, memberListOf([[1]], [2, 3]), false);
  expect([membership.ids, membership.committedList.members.map(({ id }) => id)]).toEqual([
    [1, 2, 3],
    [1, 2],
  ]);
  membership.update({ ...committed, isCommitted: true });
  expect([membership.ids, membership.isSettled]).toEqual([[1, 2], true]);
});
