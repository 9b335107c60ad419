import { expect, it } from 'vitest';
import { bytes, duration, messageOf, shortDuration, zxidText } from './format.js';

it('formats sizes without rounding up to 1000 of a unit', () => {
  expect([999, 1_000, 999_949, 999_950, 999_950_000].map(bytes)).toEqual([
    '999 B',
    '1.0 KB',
    '999.9 KB',
    '1.0 MB',
    '1.0 GB',
  ]);
});

it('formats durations, and treats a negative one as zero', () => {
  expect([-5, 59_999, 515_000, 7_260_000, 172_800_000].map(duration)).toEqual([
    '0 s',
    '59 s',
    '8 min 35 s',
    '2 h 1 min',
    '2 days',
  ]);
  expect(shortDuration(515_000)).toBe('8 min');
});

it('splits a zxid into epoch and counter', () => {
  expect(zxidText(0x2_ffff_ffffn)).toBe('2:4294967295');
});

it('gives no advice about endpoints', () => {
  expect(messageOf(new Error('No server responded. Check the endpoints, and that the servers are running.'))).toBe(
    "No server responded. Try again when this page's server responds.",
  );
});

it('escapes what an error message quotes', () => {
  expect(messageOf(new Error('no znode /a\u202e\n'))).toBe('no znode /a\\u{202e}\\n');
});
