import { expect, it } from 'vitest';
import { optionWarnings } from './option-warnings.ts';
import { resolveOptions } from './resolve-options.ts';

it.each([
  [{}, []],
  [{ peerSecret: 'correct-horse-battery', dataFolder: './a b' }, []],
  [{ peerSecret: 'correct-horse-battery\n' }, ['peerSecret: the secret ends with a line break']],
  [{ peerSecret: ' correct-horse-battery' }, ['peerSecret: the secret starts with whitespace']],
  [{ dataFolder: './data\r' }, ['dataFolder: the data directory "./data\\r" ends with a line break']],
  [{ dataFolder: '~/zkl' }, ['dataFolder: only a shell expands "~" to the home directory']],
])('tells what looks like a slip in %j, and no secret', (given, expected) => {
  const told = optionWarnings(resolveOptions(given)).map(({ key, warning }) => `${key}: ${warning}`);
  expect(told).toEqual(expected.map((text) => expect.stringContaining(text) as string));
  expect(told.join()).not.toContain('horse');
});
