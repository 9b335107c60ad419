import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { continueWord, refuseUnquotedJson, splitWords } from './split-words.ts';

const texts = (line: string): string[] => splitWords(line).words.map(({ text }) => text);

describe('splitWords', () => {
  test.each([
    ['', []],
    ['   ', []],
    ['write 42', ['write', '42']],
    ['  write\t 42  ', ['write', '42']],
    ['write "two words"', ['write', 'two words']],
    ['write \'a "b" \\n\'', ['write', 'a "b" \\n']],
    ['write "a \\"b\\" \\\\ \\n\\t \\x"', ['write', 'a "b" \\ \n\t \\x']],
    ['write two\\ words', ['write', 'two words']],
    ['write ""', ['write', '']],
    ["write ''''", ['write', '']],
    ['write a"b c"d', ['write', 'ab cd']],
    ['# a comment', []],
    ['read # a comment', ['read']],
    ['set /a#b c#d', ['set', '/a#b', 'c#d']],
  ])('%j', (line, expected) => {
    expect(texts(line)).toEqual(expected);
    expect(splitWords(line).open).toBeUndefined();
  });

  test.each([
    ["write 'open", "'"],
    ['write "open', '"'],
    ['write open\\', '\\'],
  ])('tells that %j is not complete', (line, open) => {
    expect(splitWords(line).open).toBe(open);
  });

  test('tells where words begin, and whether a new one does at the end', () => {
    expect(splitWords('get "/a b"')).toMatchObject({ words: [{ start: 0 }, { start: 4 }], endsBetweenWords: false });
    expect(splitWords('get ').endsBetweenWords).toBe(true);
  });

  test.each(['', "'", '"', '\\'] as const)('reads back whatever continueWord adds after a%s', async (typed) => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...'an \'"\\$`!#é'), minLength: 1 }), (text) => {
        expect(texts(`a${typed}${continueWord(text, typed || undefined, /[ '"\\]/g)} b`)).toEqual([`a${text}`, 'b']);
      }),
    );
  });
});

test('a word is refused only if JSON would lose its quotes', () => {
  for (const word of ['{"a":1}', '["a"]', "{'a':1}", '"{"a":1}"'])
    expect(() => refuseUnquotedJson(`put j ${word}`), word).toThrow('the quotes would be removed');
  for (const word of [`'{"a":1}'`, String.raw`"{\"a\":1}"`, String.raw`'["it'\''s"]'`, '[1] # "a"', 'a"b"'])
    expect(() => refuseUnquotedJson(`put j ${word}`), word).not.toThrow();
});
