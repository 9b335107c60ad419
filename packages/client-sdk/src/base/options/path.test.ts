import { expect, it } from 'vitest';
import { requirePath } from './path.ts';

it.each(['/', '/a', '/a/b', '/a b', '/.x', '/...', '/a/..b', '/é', `/${'x'.repeat(15_999)}`])(
  '%s is a path',
  (path) => {
    expect(requirePath(path)).toBe(path);
  },
);

it.each([
  ['', 'does not start with /'],
  ['a', 'does not start with /'],
  ['//', 'ends with /'],
  ['/a/', 'ends with /'],
  ['//a', 'has an empty segment'],
  ['/a//b', 'has an empty segment'],
  ['/.', 'has the segment .'],
  ['/a/../b', 'has the segment ..'],
  ['/a\u0000', 'has the character U+0000, which is not allowed'],
  ['/a\u007f', 'has the character U+007F,'],
  ['/a\ue000', 'has the character U+E000,'],
  ['/a\ud83d', 'has the character U+D83D,'],
  ['/é😀🎉', 'has the character 😀 (U+1F600), which is not allowed: a name may have any Unicode character below'],
  ['/a\ufff0', 'has the character U+FFF0,'],
  [`/${'x'.repeat(16_000)}`, 'longer than 16000 bytes'],
  [`/${'é'.repeat(8_000)}`, 'longer than 16000 bytes'],
  ['/a'.repeat(2_049), 'more than 2048 segments'],
  [5, 'Pass a string'],
])('%j is none', (path, reason) => {
  expect(() => requirePath(path)).toThrow(reason);
});

it.each([
  ['x', 2_000_000],
  ['語', 5_334],
])('the error shortens a path of %s repeated %i times, and keeps it in its field', (character, count) => {
  const path = `/${character.repeat(count)}`;
  const message: unknown = expect.stringMatching(/^(?=.{1,300}$).*longer than 16000 bytes/);
  expect(() => requirePath(path)).toThrow(expect.objectContaining({ message, path }));
});

it('may end with a slash as the prefix of a sequential znode', () => {
  expect(requirePath('/a/', true)).toBe('/a/');
  expect(requirePath('/', true)).toBe('/');
  expect(() => requirePath('/a//', true)).toThrow('ends with /');
});
