import { CODE_POINT } from '@zkl/dev-tools/code-point';
import { sample } from '@zkl/dev-tools/sample';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteWriter } from './byte-writer.ts';
import { countCodePoints, readUtf8, utf8Length, writeUtf8 } from './utf8.ts';

function encode(text: string): Uint8Array {
  const bytes = new Uint8Array(utf8Length(text));
  expect(writeUtf8(text, bytes, 0)).toBe(bytes.length);
  return bytes;
}

describe('UTF-8', () => {
  it('is written as TextEncoder writes it, lone surrogates included', { tags: 'slow' }, async () => {
    const units = fc.array(fc.integer({ min: 0, max: 0xffff })).map((codes) => String.fromCharCode(...codes));
    await fc.assert(
      fc.property(fc.oneof(units, fc.string({ unit: CODE_POINT })), (text) => {
        expect([...encode(text)]).toEqual([...new TextEncoder().encode(text)]);
      }),
    );
  });

  it.each(['a', 'é', '€', '😀', '\ud800'].slice(0, sample(1, Infinity)))(
    'has its length before it, for any number of %j',
    (unit) => {
      for (let count = 0; count < 140; count += 1) {
        const [written, expected] = [new ByteWriter(1), new ByteWriter(1)];
        written.text(unit.repeat(count));
        const bytes = new TextEncoder().encode(unit.repeat(count));
        expected.varint(bytes.length);
        expected.raw(bytes);
        expect(written.bytes.subarray(0, written.length)).toEqual(expected.bytes.subarray(0, expected.length));
      }
    },
  );

  it('is read back as it was written', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: CODE_POINT }), (text) => {
        const bytes = encode(text);
        expect(readUtf8(bytes, 0, bytes.length)).toBe(text);
        expect(countCodePoints(bytes, 0, bytes.length)).toBe([...text].length);
      }),
    );
  });

  it('is read in one piece when it is long', () => {
    const text = 'aé中😀'.repeat(5000);
    const bytes = encode(text);
    expect(readUtf8(bytes, 0, bytes.length)).toBe(text);
  });

  it('is refused exactly where a strict TextDecoder refuses it', async () => {
    const odd = fc.constantFrom(
      0x00,
      0x7f,
      0x80,
      0x8f,
      0x90,
      0x9f,
      0xa0,
      0xbf,
      0xc0,
      0xc2,
      0xdf,
      0xe0,
      0xed,
      0xef,
      0xf0,
      0xf4,
      0xf5,
      0xff,
    );
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
    await fc.assert(
      fc.property(fc.array(odd, { maxLength: 6 }), (list) => {
        const bytes = new Uint8Array(list);
        let expected = -1;
        try {
          expected = [...decoder.decode(bytes)].length;
        } catch {
          // Malformed.
        }
        expect(countCodePoints(bytes, 0, bytes.length)).toBe(expected);
      }),
      { numRuns: sample(600, 3000) },
    );
  });
});
