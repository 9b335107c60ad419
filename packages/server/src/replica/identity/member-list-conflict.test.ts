import { expect, it } from 'vitest';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { MemberListConflict } from './member-list-conflict.ts';
import type { ServerInfo } from './find-mismatch.ts';

const notes = new Map<string, string>();

/** Server 3, which was started without a list of members. */
function alone({ isUsed = true, isBlank = true, members = [3] } = {}) {
  const clock = { nowMs: 0 };
  if (isBlank) notes.clear();
  const note = async (changes: Readonly<Record<string, string | undefined>>): Promise<void> => {
    for (const [name, text] of Object.entries(changes)) {
      if (text === undefined) notes.delete(name);
      else notes.set(name, text);
    }
  };
  const claims = new MemberListConflict({
    ...{ id: 3, membership: { ids: members }, logStore: { notes, note } },
    ...{ isUsed: () => isUsed, nowMs: () => clock.nowMs },
  });
  claims.recall(isBlank);
  return { claims, clock };
}

function from(id: number, members: readonly number[] = [1, 2, 3]): ServerInfo {
  return { ...EMPTY_HANDSHAKE_HOOKS.localInfo(3, false), id, members, logRecovered: true };
}

/** Servers 1 and 2 dial each second. When it ends, after so long. */
function endsAfter({ claims, clock }: ReturnType<typeof alone>, fromMs: number): number {
  for (clock.nowMs = fromMs; clock.nowMs < fromMs + 100_000; clock.nowMs += 1_000) {
    if ([1, 2].some((id) => claims.onDialled(from(id)))) return clock.nowMs - fromMs;
  }
  return Infinity;
}

it('a new server serves nobody beside a cluster that counts on it, and ends after half a minute', () => {
  const server = alone();
  server.claims.onDialled(from(1));
  expect(server.claims.reason).toBeUndefined();
  server.claims.onDialled(from(2));
  expect(server.claims.reason).toMatch(
    /has the members 3, but a cluster with the members 1, 2, 3 lists it as a member/,
  );
  expect(endsAfter(server, 0)).toBe(30_000);
  // Started again as it was, it serves nobody from the first moment on.
  const again = alone({ isBlank: false });
  expect(again.claims.reason).toBeDefined();
  expect(endsAfter(again, 0)).toBe(30_000);
});

it('a server with data of its own goes on, however many have its address by mistake', () => {
  const server = alone();
  expect(endsAfter(server, 30_000)).toBe(Infinity);
  expect(server.claims.reason).toBeUndefined();
  const restarted = alone();
  restarted.claims.recall(false);
  expect(endsAfter(restarted, 0)).toBe(Infinity);
});

it('nor does a claim of long ago end it', () => {
  const server = alone();
  server.claims.onDialled(from(1));
  expect(endsAfter(server, 1_000_000)).toBe(Infinity);
  expect(notes.size).toBe(0);
});

it('serves again when those who counted on it have found their server', () => {
  const { claims, clock } = alone();
  for (const id of [1, 2]) claims.onDialled(from(id));
  clock.nowMs = 11_000;
  expect(claims.reason).toBeUndefined();
});

it('one that holds nothing has nothing to lose, however old it is', () => {
  expect(endsAfter(alone({ isUsed: false }), 1_000_000)).toBe(30_000);
});

it('of two lists with a server in common, only one that is part of the other gives way', () => {
  expect(endsAfter(alone({ members: [3, 4, 5] }), 0)).toBe(Infinity);
});
