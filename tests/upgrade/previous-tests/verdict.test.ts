import { expect, it } from 'vitest';
import { findProblems, type Outcome } from './verdict.js';

const FILES = ['a.ts', 'b.ts'];
const CHANGES = [{ file: 'a.ts', test: 'listed', reason: 'It has changed.' }];
const PASSED: Outcome = { file: 'b.ts', test: 'other', state: 'passed' };
const OBSOLETE = 'Is listed, and does not fail: a.ts > listed';

it.each<[string, string, Outcome['state'], string[]]>([
  ['a.ts', 'listed', 'failed', []],
  ['a.ts', 'listed', 'skipped', []],
  ['a.ts', 'listed', 'passed', [OBSOLETE]],
  ['a.ts', 'renamed', 'passed', [OBSOLETE]],
  ['a.ts', '', 'failed', ['Fails, and is not listed: a.ts', OBSOLETE]],
  ['b.ts', 'listed', 'failed', ['Fails, and is not listed: b.ts > listed']],
  ['b.ts', 'crashes', 'pending', ['Did not finish: b.ts > crashes']],
])('judges a run in which %s has "%s" as %s', (file, test, state, problems) => {
  expect(findProblems([PASSED, { file, test, state }], CHANGES, FILES)).toEqual(problems);
});

it('accepts an entry whose file a filter left out, but not one whose file never runs', () => {
  expect(findProblems([PASSED], CHANGES, FILES)).toEqual([]);
  expect(findProblems([PASSED], CHANGES, ['b.ts'])).toEqual([OBSOLETE]);
});

it('refuses a run without tests', () => {
  expect(findProblems([], [], FILES)).toEqual([expect.stringContaining('No test ran')]);
});
