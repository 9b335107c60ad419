import type { ListSessionsOptions, SessionClient, SessionInfo } from '@zkl/client-sdk/inspect';
import { expect, it } from 'vitest';
import { clientLabel } from './client-label.ts';
import { parseSessionId, searchSessions } from './search-sessions.ts';

const session = (id: number, client?: Partial<SessionClient>) => ({ sessionId: BigInt(id), client }) as SessionInfo;

it('labels a session by name, by protocol and address, or by id', () => {
  const sessions = [
    session(1, { name: 'a\u202eb' }),
    session(2, { protocol: 'zookeeper', address: '10.0.0.7' }),
    session(255),
  ];
  expect(sessions.map(clientLabel)).toEqual(['a\\u{202e}b', 'ZooKeeper client 10.0.0.7', 'session 0xff']);
});

it('parses only ids of 64 bits', () => {
  expect(['0x1F', '31', '0x', `0x1${'0'.repeat(16)}`].map(parseSessionId)).toEqual([
    31n,
    undefined,
    undefined,
    undefined,
  ]);
});

it('searches all pages, and stops when it has enough matches', async () => {
  const all = Array.from({ length: 2_000 }, (_, n) => session(n, { name: `Worker-${n}`, caller: 'app' }));
  let calls = 0;
  const listSessions = async ({ cursor = '0', pageSize = 0 }: ListSessionsOptions = {}) => {
    calls += 1;
    const end = Number(cursor) + pageSize;
    return {
      sessions: all.slice(Number(cursor), end),
      next: end < all.length ? String(end) : undefined,
      total: all.length,
    };
  };
  const { signal } = new AbortController();
  expect(await searchSessions({ listSessions }, 'APP', signal)).toHaveLength(50);
  expect(calls).toBe(1);
  expect(await searchSessions({ listSessions }, 'worker-1999', signal)).toEqual([1_999n]);
});
