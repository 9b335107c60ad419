import type { LockEntry, SessionInfo } from '@zkl/client-sdk/inspect';
import { expect, test } from 'vitest';
import { formatLocks, formatSessions } from './session-tables.ts';
import { createStyle } from './style.ts';

test('a client that lost its stream is disconnected, but not one that never had a stream', () => {
  const table = (name: string, silent: boolean, more: Partial<SessionInfo> = {}): string => {
    const client = { name, protocol: 'zkl', connected: false };
    return formatSessions(
      [{ sessionId: 1n, timeoutMs: 1_000, client, silent, ...more } as SessionInfo],
      createStyle(false),
    );
  };
  expect(table('billing', false)).toContain('disconnected');
  expect(table('', false)).not.toContain('disconnected');
  expect(table('', true)).toContain('silent');
  expect(table('', true, { isLease: true })).toMatch(/ lease /);
  expect(table('', true, { isLease: true, ending: true })).toMatch(/ ending /);
});

const ADDRESS = 'ws://collaboration-1.collaboration.prod.svc.cluster.local:1234';

test.each<[shown: string, fields: Partial<LockEntry>]>([
  ['"10.0.0.1:80"', { data: Buffer.from('10.0.0.1:80') }],
  [`"${ADDRESS}"`, { data: Buffer.from(ADDRESS) }],
  ['2 bytes 0xff1b', { data: Uint8Array.of(0xff, 0x1b) }],
  ['(5000 bytes)', { longData: { bytes: 5_000, start: new Uint8Array() } }],
])("a narrow table of locks keeps a holder's data: %s", (shown, fields) => {
  const session = { client: { name: 'billing-1#4711', address: '10.0.0.1:50000', connected: true } };
  const holder = {
    mode: 'exclusive',
    sessionId: 1n,
    token: 1n << 32n,
    createdAtMs: 0,
    session,
    ...fields,
  } as LockEntry;
  const lock = { path: '/rooms/lobby', holders: [holder], waiters: [], holderCount: 1, waiterCount: 0 };
  for (const columns of [undefined, 120, 80, 40])
    expect(formatLocks([lock], createStyle(false), columns, 0)).toContain(shown);
  const lines = formatLocks([lock], createStyle(false), 80, 0).split('\n');
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});
