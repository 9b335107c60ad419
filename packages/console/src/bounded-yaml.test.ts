import { expect, it } from 'vitest';
import { parseAllDocuments, type Document } from 'yaml';
import { findSyntaxProblem } from './syntax.ts';
import { parseYaml, yamlSteps } from './bounded-yaml.ts';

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

it.each([
  ['closing brackets', ']'.repeat(1_000)],
  ['brackets after a map', `a: 1\n${']\n'.repeat(1_000)}`],
  ['commas', `[${','.repeat(1_000)}]`],
  ['invalid escapes', `"${'\\q'.repeat(1_000)}"`],
  ['unknown tags', `[${'!a b,'.repeat(1_000)}]`],
  ['unknown directives', `${'%A\n'.repeat(1_000)}---\n`],
  ['duplicate keys', 'a: 1\n'.repeat(1_000)],
])('reports the first of 1,000 %s, without an error object for each', (_, text) => {
  const problemsOf = (documents: readonly Document[]) =>
    documents.flatMap(({ errors, warnings }) => [...errors, ...warnings]).map(({ message, pos }) => [message, pos]);
  const problems = problemsOf(parseYaml(text, { tokensMax: Infinity }).documents);
  expect(problems[0]).toEqual(problemsOf(parseAllDocuments(text, { prettyErrors: false }))[0]);
  expect([1, 2]).toContain(problems.length);
});

it('reports an error that follows a warning', () => {
  expect(findSyntaxProblem('YAML', 'a: !b c\nd: "\\q"\n')?.line).toBe(2);
});

it('stops soon after the last document that is wanted', () => {
  const { documents } = parseYaml('--- a\n'.repeat(1_000), { tokensMax: 100, documentsMax: 2 });
  expect(documents.slice(0, 2).map((document): unknown => document.toJS())).toEqual(['a', 'a']);
});

it('does not count the comments before a document as documents', () => {
  const { documents } = parseYaml('# one\n\n# two\na: 1\nb: 2\n', { tokensMax: 100, documentsMax: 2 });
  expect(documents.map((document): unknown => document.toJS())).toEqual([{ a: 1, b: 2 }]);
});

it('pauses after every 1,000 tokens, and once more after it has built the documents', () => {
  expect([...yamlSteps('- a\n'.repeat(600), { tokensMax: Infinity })]).toHaveLength(3);
});
