// @module-tag stepped-clock
import { createClient, ZklError } from '@zkl/client-sdk/web';
import { expect, it, onTestFinished, vi } from 'vitest';
import { bytes, duration, failureOf, messageOf, shortDuration, zxidText } from './format.ts';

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

it("replaces the SDK's advice about endpoints", async () => {
  vi.stubGlobal('fetch', () => Promise.reject(new TypeError('Failed to fetch')));
  onTestFinished(() => void vi.unstubAllGlobals());
  await using client = createClient({ endpoints: ['http://127.0.0.1:1'], timeoutMs: 200 });
  const message = await client.get('/').then(String, messageOf);
  expect(message).toMatch(/\. Try again when this page's server responds\.$/);
  expect(message).not.toContain('endpoints');
});

it('states the effect of a failed write, and gives no advice about transactions or write ids', () => {
  const failure = (code: string, outcome: 'rejected' | 'unknown', hint: string): string =>
    failureOf(new ZklError({ code, message: 'It failed', outcome, hint }));
  expect(failure('MESSAGE_TOO_LARGE', 'rejected', 'Split it into several transactions')).toMatch(
    /^Nothing was changed\. MESSAGE_TOO_LARGE: It failed\. Store large values elsewhere/,
  );
  expect(failure('BAD_ARGUMENTS', 'rejected', 'So nothing was changed')).toMatch(/^BAD_ARGUMENTS/);
  expect(failure('OUTCOME_UNKNOWN', 'unknown', 'Retry with the same write id')).toMatch(
    /^OUTCOME_UNKNOWN: It failed\. The write may have been applied.* Check the result before you try again\.$/,
  );
});

it('escapes what an error message quotes', () => {
  expect(messageOf(new Error('no znode /a\u202e\n'))).toBe('no znode /a\\u{202e}\\n');
});
