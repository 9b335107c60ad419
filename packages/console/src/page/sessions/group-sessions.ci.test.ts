import type { SessionClient, SessionInfo } from '@zkl/client-sdk/inspect';
import { expect, it } from 'vitest';
import { groupSessions } from './group-sessions.ts';

const session = (id: number, client?: Partial<SessionClient>, silent = false) =>
  ({ sessionId: BigInt(id), client, silent, ending: false }) as SessionInfo;
const idsOf = (...all: SessionInfo[]): number[][] =>
  groupSessions(all).map(({ sessions }) => sessions.map(({ sessionId }) => Number(sessionId)));

it('sorts clients by name, after those with a silent session', () => {
  const [a, b, c] = [{ name: 'web-9' }, { name: 'web-10' }, { name: 'web-11' }];
  expect(idsOf(session(1, b), session(2, c), session(3, a), session(4, c, true), session(5, b))).toEqual([
    [4, 2],
    [3],
    [1, 5],
  ]);
});

it('separates equal names of different callers or addresses, and unknown clients', () => {
  const client = { name: 'app', caller: 'shop', address: '10.0.0.1', serverId: 1 };
  const others = [{ serverId: 2 }, { caller: 'guest' }, { address: '10.0.0.2' }].map((change, n) =>
    session(n + 2, { ...client, ...change }),
  );
  expect(idsOf(session(1, client), ...others, session(5), session(6))).toEqual([[1, 2], [3], [4], [5], [6]]);
});
