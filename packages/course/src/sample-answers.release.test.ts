/** To add an answer, append it to its file in `testdata`. */
import { describe, expect, it } from 'vitest';
import { answersTo, referenceOf } from './sample-answers.ts';
import { GraderBundle } from './grader-bundle.ts';
import { EXERCISES, starterOf } from './exercises.ts';

const EXPLANATION = /\nGiven: .+\nRight: .+\nYours: .+\nWhy: .+/;

describe.each(EXERCISES)('the grader of exercise $number', (exercise) => {
  const starter = { ...referenceOf(exercise), name: 'wrong: the starter', code: starterOf(exercise), isRight: false };

  it.each([starter, ...answersTo(exercise)])('knows what is $name', async (answer) => {
    const failure = (await GraderBundle.of([answer])).failureOf(answer, { seeds: answer.isRight ? 5 : 0 });
    expect(failure).toEqual(answer.isRight ? undefined : expect.stringMatching(EXPLANATION));
  });
});

it('all reference answers together pass all random runs', { timeout: 600_000 }, async () => {
  const references = EXERCISES.map(referenceOf);
  const bundle = await GraderBundle.of(references);
  // Exercises 1 to 7 have the same runs.
  for (const reference of references.slice(6)) expect(bundle.failureOf(reference)).toBeUndefined();
});
