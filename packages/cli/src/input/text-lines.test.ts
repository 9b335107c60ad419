import { describe, expect, test } from 'vitest';
import { requireText, textLines } from './text-lines.ts';

async function* pieces(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield await Promise.resolve(bytes.subarray(at, at + size));
}

async function read(bytes: Uint8Array, size = 1_000): Promise<(string | undefined)[]> {
  const lines: (string | undefined)[] = [];
  for await (const { text } of textLines(pieces(bytes, size))) lines.push(text);
  return lines;
}

const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const swapped = (text: string): Buffer => utf16(text).swap16();

const text = 'write "größer 水 😀"\nread\n';
const lines = ['write "größer 水 😀"', 'read'];

describe('lines of a file, as people and Windows save it', () => {
  const crlf = text.replaceAll('\n', '\r\n');
  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte-order mark and CRLF', Buffer.from(`\ufeff${crlf}`)],
    ['UTF-16 with a byte-order mark', utf16(`\ufeff${crlf}`)],
    ['UTF-16 without one', utf16(crlf)],
    ['big-endian UTF-16 with a byte-order mark', swapped(`\ufeff${text}`)],
    ['big-endian UTF-16 without one', swapped(text)],
    ['CR alone', Buffer.from(text.replaceAll('\n', '\r'))],
    ['without an end of the last line', Buffer.from(text.trimEnd())],
  ])('%s', async (_, bytes) => {
    for (const size of [1, 2, 3, 7, 1_000]) expect(await read(bytes, size)).toEqual(lines);
  });

  test('a slow reader gets all lines of a long file', async () => {
    let count = 0;
    for await (const _ of textLines(pieces(Buffer.from('a\n'.repeat(3_000)), 4_000)))
      if (++count % 100 === 1) await new Promise(setImmediate);
    expect(count).toBe(3_000);
  });

  test('a line that no znode could hold is refused before its end', async () => {
    await expect(read(Buffer.alloc(34 << 20, 'a'), 1 << 20)).rejects.toThrow('a line is too long');
  });

  test('a line that was saved in a code page is none, and says so; the others are read', async () => {
    const found: string[] = [];
    const refused: unknown[] = [];
    for await (const line of textLines(pieces(Buffer.from('read\nwrite gr\xfcn\nread\n', 'latin1'), 4))) {
      try {
        found.push(requireText(line));
      } catch (error) {
        refused.push(error);
      }
    }
    expect(found).toEqual(['read', 'read']);
    expect(refused).toEqual([
      expect.objectContaining({ message: expect.stringMatching(/^line 2 .*legacy encoding/) as string }),
    ]);
  });

  test('UTF-16 that starts with an empty line is detected when its first byte arrives alone', async () => {
    expect(await read(utf16(`\n${text}`), 1)).toEqual(['', ...lines]);
  });

  test('half a character of UTF-16 is no text', async () => {
    expect(await read(Buffer.concat([utf16('\ufeffread\n'), Buffer.of(0x41)]))).toEqual(['read', undefined]);
  });

  test('only line ends end a line: what else breaks lines belongs to a value', async () => {
    expect(await read(Buffer.from('write "a\u2028b\u0085c\u000bd"\n\nread'))).toEqual([
      'write "a\u2028b\u0085c\u000bd"',
      '',
      'read',
    ]);
    expect(await read(Buffer.from(''))).toEqual([]);
  });

  test('the marks of files that were put together are no part of a line', async () => {
    expect(await read(Buffer.from('\ufeffread\n\ufeffread\n'))).toEqual(['read', 'read']);
  });

  test('a line is there as soon as it has ended', async () => {
    async function* typed(): AsyncGenerator<Uint8Array> {
      yield Buffer.from('a\n');
      await new Promise(() => undefined);
    }
    expect(await textLines(typed()).next()).toMatchObject({ value: { number: 1, text: 'a' } });
  });
});
