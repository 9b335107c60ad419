import { describe, expect, it } from 'vitest';
import { demonstrationOf, MISTAKES } from '../../lab/src/texts/bug-descriptions.ts';
import { runSeed } from '../../simulator/src/core-entry.ts';
import { referenceOf } from './sample-answers.ts';
import { GraderBundle } from './grader-bundle.ts';
import { EXERCISES } from './exercises.ts';
import { WITNESSES } from './graders/checker.ts';
import { gradeLink } from './graders/grade-lab-link.ts';
import type { Solution } from './student-solution.ts';
import { codeToBreak } from './work-directory.ts';

async function failureOf(solution: Solution, from: string, to: string, options = {}): Promise<string | undefined> {
  const edited = { ...solution, path: 'mine.ts', code: solution.code.replace(from, to) };
  return (await GraderBundle.of([edited])).failureOf(edited, options);
}

it('a right checker that misnames its violation gets a message on the name, not on majorities', async () => {
  const failure = await failureOf(referenceOf(EXERCISES[0]!), 'new Violation(name', "new Violation('too-early'");
  expect(failure).toMatch(/Yours: .* of too-early.\nWhy: .*by its name: throw new Violation\('durable-on-quorum'/);
});

it('a right rule 1 with a relayed vote gets a message on rule 2', async () => {
  const failure = await failureOf(referenceOf(EXERCISES[2]!), 'vote.leader === id', 'true');
  expect(failure).toMatch(/Yours: votes for 5.\nWhy: .*does not hear 5 itself/);
});

describe('a failure names the file and the line', () => {
  const reference = referenceOf(EXERCISES[4]!);
  const line = reference.code.split('\n').findIndex((text) => text.includes('const inContact')) + 1;
  const withStatement = (statement: string, options = {}) =>
    failureOf(reference, 'const inContact', `${statement}\n$&`, options);

  it.each([
    ['heardAt.none.length;', 'Yours: throws TypeError'],
    ['while (size > 0) for (const at of heardAt) size++;', 'endless loop'],
    ['if (![15, 20].includes(clock.electionTicks)) throw new Error("late");', /Seed \d+ throws Error: late/],
  ])('of "%s"', async (statement, message) => {
    const failure = await withStatement(statement);
    expect(failure).toMatch(message);
    expect(failure).toContain(`Where: mine.ts:${line}:  ${statement}`);
  });

  it.each(["import './none.js';", 'null.length;'])('of "%s" outside the functions', async (statement) => {
    await expect(failureOf(reference, '', `\n${statement}\n`)).rejects.toThrow(`Where: mine.ts:2:  ${statement}`);
  });

  it('or only the file, if the code hangs without a loop', async () => {
    const failure = await withStatement("/(a+)+b/.test('a'.repeat(99));", { trialMsMax: 100 });
    expect(failure).toMatch(/did not finish.*\nWhere: mine.ts$/);
  });
});

describe('a link', () => {
  const losses = EXERCISES.flatMap(({ breakIt }) => (breakIt?.goal === 'loss' ? [breakIt] : []));

  it.each(losses)('passes only if the bug $bugs loses a write in it', (breakIt) => {
    const { bugs } = breakIt;
    for (const mistake of MISTAKES)
      expect(gradeLink(demonstrationOf(mistake), breakIt) === undefined).toBe(mistake.bugs === bugs);
    expect(gradeLink(`#seed=4&bugs=${bugs}&at=5000`, breakIt)?.message).toMatch(/no leader/);
    expect(gradeLink('nonsense', breakIt)?.message).toMatch(/in quotes/);
  });

  it.each([
    [5, '2130:freeze.5', '2130:kill.5'],
    [7, '2130:kill.1,2130:kill.2,3000:start.1,3000:start.2,3500:kill.3', '2130:kill.1,3000:start.1'],
  ])('passes exercise %i only if the missing rule stops a majority', async (number, stalls, recovers) => {
    const exercise = EXERCISES[number - 1]!;
    const { graders } = await GraderBundle.of(codeToBreak(exercise));
    const grade = (actions: string, grader = graders.gradeLink) =>
      grader(`#seed=4&do=${actions}`, exercise.breakIt!)?.message;
    expect(grade(stalls)).toBeUndefined();
    expect(grade(stalls, gradeLink)).toMatch(/still committed/);
    expect(grade(recovers)).toMatch(/still committed/);
    expect(grade('2130:kill.1,2130:kill.2,2130:kill.3')).toMatch(/no majority/);
  });
});

it.each(Object.entries(WITNESSES))('%s breaks the rule of exercise 1 in seed %i', (bug, seed) => {
  expect(runSeed(seed, { members: false, plantedBugs: new Set([bug]) }).failure?.message).toMatch(/^durable-on-quorum/);
});
