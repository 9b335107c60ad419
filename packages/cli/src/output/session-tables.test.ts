import type { SessionInfo } from '@zkl/client-sdk/inspect';
import { expect, test } from 'vitest';
import { formatSessions } from './session-tables.js';
import { createStyle } from './style.js';

test('a client that lost its stream is disconnected, but a lease can only be silent', () => {
  const table = (name: string, silent: boolean): string => {
    const client = { name, protocol: 'zkl', connected: false };
    return formatSessions([{ sessionId: 1n, timeoutMs: 1_000, client, silent } as SessionInfo], createStyle(false));
  };
  expect(table('billing', false)).toContain('disconnected');
  expect(table('', false)).not.toContain('disconnected');
  expect(table('', true)).toContain('silent');
});
