import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { diffSides, HEX_BYTES_MAX, hexDump } from './hex-and-diff-text.ts';
import { indentJson } from './indent-json.ts';
import {
  decodeText,
  detectFormat,
  detectNewFormat,
  encodeText,
  equalData,
  fromDocument,
  replacement,
  toDocument,
  usesCrlf,
} from './value-text.ts';

const awkwardText = fc.string({
  unit: fc.constantFrom('a', '\r\n', '\n', '\r', '\\r', '\0', '\ufeff', '\u202e', '\t', '😀', '\ufffd'),
});
const anyBytes = fc.oneof(awkwardText.map(encodeText), fc.uint8Array());

describe('the text of a value', () => {
  it('gives the same bytes back, or is no text', async () => {
    await fc.assert(
      fc.property(anyBytes, (data) => {
        const text = decodeText(data);
        expect(text === undefined).toBe(!Buffer.from(Buffer.from(data).toString()).equals(data));
        if (text === undefined) return;
        const isCrlf = usesCrlf(text);
        expect(encodeText(fromDocument(toDocument(text, isCrlf), isCrlf))).toEqual(data);
      }),
    );
  });

  it('hides CRs only if every line ends with CRLF', () => {
    expect(['a\r\nb\r\n', 'a\r\nb\n', 'a\rb', 'a'].map(usesCrlf)).toEqual([true, false, false, false]);
  });

  it('is replaced by the smallest edit', async () => {
    await fc.assert(
      fc.property(awkwardText, awkwardText, (before, after) => {
        const { from, to, insert } = replacement(before, after);
        expect(before.slice(0, from) + insert + before.slice(to)).toBe(after);
      }),
    );
    expect(replacement('a=1;b', 'a=22;b')).toEqual({ from: 2, to: 3, insert: '22' });
  });

  it('tells null from empty data', () => {
    expect([equalData(null, null), equalData(null, new Uint8Array())]).toEqual([true, false]);
  });

  it.each([
    ['/a', '\ufeff{"a":1}', 'JSON'],
    ['/a.json', '{broken', 'JSON'],
    ['/a', '[section]\nkey=1', 'Text'],
    ['/a', '# note\r\nkey: 1\r\nother: 2', 'YAML'],
    ['/a', 'host:2181', 'Text'],
    ['/a.json', '{\0}', 'Bytes'],
    ['/a.json', undefined, 'Bytes'],
  ])('of %s with %j is shown as %s', (path, text, format) => {
    expect(detectFormat(path, text)).toBe(format);
  });

  it('counts as JSON if it is new and starts like JSON', () => {
    for (const text of ['{"a": 1,}', '{a: 1}', '[1, 2,]', '[{']) expect(detectNewFormat('/a', text)).toBe('JSON');
    for (const text of ['[section]', '{{ name }}', '[2027-01-01] up']) expect(detectNewFormat('/a', text)).toBe('Text');
  });
});

describe('indentJson', () => {
  it('gives the layout of JSON.stringify', async () => {
    const values = fc.jsonValue({ stringUnit: 'binary', maxDepth: 5, depthSize: 'max' });
    await fc.assert(
      fc.property(values, fc.constantFrom(0, 4, '\t'), (value, space) => {
        expect(indentJson(JSON.stringify(value, null, space))).toBe(JSON.stringify(value, null, 2));
      }),
    );
  });

  it('keeps numbers, escapes, duplicate keys, the byte order mark and line ends', () => {
    expect(indentJson('\ufeff{"2":12345678901234567890,"1":1.50E3,"1":"\\u0041\u2028"}\r\n')).toBe(
      '\ufeff{\r\n  "2": 12345678901234567890,\r\n  "1": 1.50E3,\r\n  "1": "\\u0041\u2028"\r\n}\r\n',
    );
  });

  it('handles a large string and deep nesting', () => {
    const large = JSON.stringify('x\n'.repeat(300_000));
    expect(indentJson(large)).toBe(large);
    expect(indentJson('['.repeat(2_000) + ']'.repeat(2_000)).length).toBeLessThan(300_000);
  });
});

describe('a diff', () => {
  it('shows a difference whenever the bytes differ, and no control character', async () => {
    await fc.assert(
      fc.property(anyBytes, anyBytes, (before, after) => {
        const sides = diffSides(before, after, false);
        expect(sides.before === sides.after).toBe(equalData(before, after));
        expect(sides.before + sides.after).not.toMatch(/[\0\r\u202e\ufeff]/);
      }),
    );
  });

  it.each([
    ['a\r\nb', 'a\r\nc', { before: 'a\nb', after: 'a\nc', isHex: false }],
    ['a\r\nb', 'a\nb', { before: 'a\\r\nb', after: 'a\nb', isHex: false }],
    ['\ufeffa', 'a', { before: '\\u{feff}a', after: 'a', isHex: false }],
    ['\r', '\\r', { isHex: true }],
  ])('compares %j with %j', (before, after, sides) => {
    expect(diffSides(encodeText(before), encodeText(after), false)).toMatchObject(sides);
  });

  it('dumps a limited number of bytes', () => {
    expect(hexDump(Uint8Array.of(0, 65, 255))).toBe(`000000  ${'00 41 ff'.padEnd(48)} .A.`);
    expect(hexDump(new Uint8Array(HEX_BYTES_MAX + 1)).split('\n')).toHaveLength(HEX_BYTES_MAX / 16);
  });
});
