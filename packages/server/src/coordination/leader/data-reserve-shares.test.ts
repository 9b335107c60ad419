import { asCaller, encodeCommand } from '@zkl/wire';
import { expect, it } from 'vitest';
import { ReserveShares } from './data-reserve-shares.ts';

// In these tests, the session with counter N has N ephemeral znodes, and the share is two.
it.each([
  ['counts an unnamed session alone', '', [2, 2, 2, 2, 3], [true, true, true, true, false]],
  ["adds up a caller's sessions", 'app', [1, 2, 0, 0], [true, true, true, false]],
  ['does not count the znodes that are gone', 'app', [2, 0, 0, 0], [true, true, true, true]],
])('the reserve %s', (_, caller, sessions, admitted) => {
  const shares = new ReserveShares(({ counter }) => counter);
  const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
  const write = encodeCommand({ kind: 'create', path: '/a', data: null, mode: 'container' }, { writeId });
  const operation = caller === '' ? write : asCaller(Buffer.from(caller), write);
  expect(sessions.map((counter) => shares.take(operation, { epoch: 1, counter }, 2))).toEqual(admitted);
});
