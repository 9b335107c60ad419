import { expect, it } from 'vitest';
import { failuresOf, findProblems, type Outcome } from './verdict.ts';

const FILES = ['a.ts', 'b.ts'];
const BREAKS = [{ test: 'a.ts > listed', error: 'gone' }];
const PASSED: Outcome = { file: 'b.ts', test: 'b.ts > other', state: 'passed', failures: [] };
const OBSOLETE = 'Is listed, and does not fail: a.ts > listed | gone';

it.each<[string, Outcome['state'], string[], string[]]>([
  ['a.ts > listed', 'failed', ['it is gone'], []],
  ['a.ts > listed', 'failed', ['it is gone', 'other'], ['Fails, and is not listed: a.ts > listed | other']],
  ['a.ts > listed', 'failed', ['other'], ['Fails, and is not listed: a.ts > listed | other', OBSOLETE]],
  ['a.ts > listed', 'skipped', [], []],
  ['a.ts > listed', 'passed', [], [OBSOLETE]],
  ['a.ts > renamed', 'passed', [], [OBSOLETE]],
  ['a.ts', 'failed', ['gone'], ['Fails, and is not listed: a.ts | gone', OBSOLETE]],
  ['b.ts > crashes', 'pending', [], ['Did not finish: b.ts > crashes']],
])('judges a run with "%s" as %s with %j', (test, state, failures, problems) => {
  const outcome = { file: test.slice(0, 4), test, state, failures };
  expect(findProblems([PASSED, outcome], BREAKS, FILES)).toEqual(problems);
});

it('accepts a break whose file a filter left out, but not one whose file never runs', () => {
  expect(findProblems([PASSED], BREAKS, FILES)).toEqual([]);
  expect(findProblems([PASSED], BREAKS, ['b.ts'])).toEqual([OBSOLETE]);
});

it('lets a break that depends on timing pass, but not fail otherwise', () => {
  const breaks = [{ ...BREAKS[0]!, mayPass: true }];
  const listed = { file: 'a.ts', test: 'a.ts > listed' };
  expect(findProblems([{ ...listed, state: 'passed', failures: [] }], breaks, FILES)).toEqual([]);
  expect(findProblems([{ ...listed, state: 'failed', failures: ['other'] }], breaks, FILES)).toHaveLength(1);
});

it('refuses a run without tests', () => {
  expect(findProblems([], [], FILES)).toEqual([expect.stringContaining('No test ran')]);
});

it('makes a failure of each text in a list that should be empty', () => {
  const error = { message: 'differs', actual: '[\n  "one\n  more",\n  "two",\n]' };
  expect(failuresOf([{ ...error, expected: '[]' }])).toEqual(['"one\n  more"', '"two"']);
  expect(failuresOf([{ ...error, expected: '[\n  "one",\n]' }])).toEqual([`differs\n${error.actual}`]);
  expect(failuresOf([{ message: 'thrown' }])).toEqual(['thrown']);
});
