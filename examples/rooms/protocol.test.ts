import { expect, test } from 'vitest';
import { checkRequest, InvalidRequest } from './protocol.ts';

const check = (room: string) => checkRequest({ room, id: '1', text: 'hello' });

test.each([
  ['is empty', ''],
  ['has a slash', 'a/b'],
  ['is ..', '..'],
  ['ends with a line break', 'a\n'],
  ['has a lone surrogate', '\ud800'],
  ['is too long for a path', 'x'.repeat(16_000)],
])('a room name that %s is an invalid request', (_, room) => {
  expect(() => check(room)).toThrow(InvalidRequest);
  expect(() => check(room)).toThrow('room must be 1 to 64 letters');
});

test('a room name may have 64 letters, digits, - or _', () => {
  const room = 'Aa0-_'.padEnd(64, 'x');
  expect(check(room).room).toBe(room);
});
