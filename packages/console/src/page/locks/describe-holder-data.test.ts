import { expect, it } from 'vitest';
import { describeData } from './describe-holder-data.ts';

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

it.each([
  ['no data', undefined, undefined, ''],
  ['control characters', bytesOf('a\n\u202e'), undefined, String.raw`a\n\u{202e}`],
  ['binary data', Uint8Array.of(0xff, 0), undefined, '0xff00'],
  ['a cut between characters', bytesOf(`a${'😀'.repeat(60)}`), undefined, `a${'😀'.repeat(59)}…`],
  ['long data', undefined, { bytes: 300, start: bytesOf('a'.repeat(256)) }, `${'a'.repeat(60)}… (300 bytes)`],
  ['a length alone', undefined, { bytes: 5_000, start: bytesOf('') }, '(5,000 bytes)'],
])('describes %s', (_, data, longData, text) => {
  expect(describeData({ data, ...(longData && { longData }) }).text).toBe(text);
});
