import { expect, it } from 'vitest';
import { findSyntaxProblem } from './syntax.js';
import { parseYaml } from './yaml-steps.js';

const NESTED: Record<string, (depth: number) => string> = {
  'block lists': (depth) => `${'- '.repeat(depth)}x\n`,
  'block maps': (depth) => Array.from({ length: depth }, (_, at) => `${' '.repeat(at)}a:`).join('\n'),
  'flow lists': (depth) => `${'['.repeat(depth)}x${']'.repeat(depth)}`,
  'flow maps': (depth) => `${'{a: '.repeat(depth)}x${'}'.repeat(depth)}`,
};

it.each(Object.entries(NESTED))('accepts 100 levels of %s, and no more', (_, nested) => {
  expect(findSyntaxProblem('YAML', nested(100))).toBeUndefined();
  expect(findSyntaxProblem('YAML', nested(101))?.reason).toBe('It has more than 100 levels of nesting');
});

it('stops at the line where the nesting exceeds the limit', () => {
  const text = `first: 1\ndeep:\n  ${'- '.repeat(100_000)}x\nlast: 1\n`;
  expect(findSyntaxProblem('YAML', text)?.line).toBe(3);
});

it('counts each key, value, comment, mark, line break and run of spaces as a token', () => {
  // The start of the document counts too.
  const text = 'key:   value # comment\n';
  expect(parseYaml(text, { tokensMax: 8 }).documents[0]?.toJS()).toEqual({ key: 'value' });
  expect(parseYaml(text, { tokensMax: 7 })).toMatchObject({
    documents: [],
    excess: { reason: 'more than 7 YAML tokens' },
  });
});
