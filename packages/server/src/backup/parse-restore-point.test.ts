import { expect, it } from 'vitest';
import { parseUntil } from './parse-restore-point.ts';

const timeMs = Date.UTC(2026, 2, 14, 9, 30);

it.each(['2026-03-14T09:30:00.000Z', '2026-03-14 10:30+01:00', new Date(timeMs)])('reads the time %s', (given) => {
  expect(parseUntil(given, timeMs)).toEqual({ timeMs });
});

it.each(['0x1000100000002', '65537:2', 0x1_0001_0000_0002n])('reads the zxid %s', (given) => {
  expect(parseUntil(given, timeMs)).toEqual({ zxid: { epoch: 65_537, counter: 2 } });
});

it.each(['', '14:30', '09:30', '2026-03-14T09:30', '0x0', -1n])('refuses "%s"', (given) =>
  expect(() => parseUntil(given, timeMs)).toThrow('give a time with its zone'),
);

it.each(['0:100', '1:4294967296', '4294967296:1', '1:100:1', 1n << 64n, new Date(-1), 7 as never])(
  'refuses %s, which is neither a possible zxid nor a possible time',
  (given) => expect(() => parseUntil(given, timeMs)).toThrow('or epoch:counter'),
);

it('says how to write a zxid that looks like a time of day', () => {
  expect(() => parseUntil('1:43', timeMs)).toThrow('write 0x10000002b');
});

it('refuses a time in the future', () => {
  expect(() => parseUntil('2026-03-14T10:00Z', timeMs)).toThrow('is in the future');
});
