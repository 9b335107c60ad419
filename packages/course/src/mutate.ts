/**
 * `npx nx mutate course` grades every mutant of the reference answers with the scenes alone.
 * It fails if the graders accept one that is not listed here as harmless.
 */
import { mutate } from '../../../tools/mutation/mutants.ts';
import { referenceOf } from './sample-answers.ts';
import { GraderBundle } from './grader-bundle.ts';
import { EXERCISES } from './exercises.ts';

/** The changes that break no rule, and why. */
const HARMLESS: Readonly<Record<string, string>> = {
  'compareZxid(committed, follower.last) < 0  ->  compareZxid(committed, follower.last) <= 0':
    'it chooses between two equal zxids',
};

for (const exercise of EXERCISES) {
  const reference = referenceOf(exercise);
  const { code, mutants } = await mutate(exercise.file, reference.code);
  const solution = { ...reference, code };
  const bundle = await GraderBundle.of([solution]);
  const failureWith = (active?: number): string | undefined => {
    Object.assign(globalThis, { isMutantOn: (index: number) => index === active });
    return bundle.failureOf(solution, { seeds: 0 });
  };
  const failure = failureWith();
  if (failure !== undefined) throw new Error(`The reference of exercise ${exercise.number} fails: ${failure}`);
  const accepted = mutants.filter((_, index) => failureWith(index) === undefined);
  console.log(
    `Exercise ${exercise.number}: ${mutants.length - accepted.length} of ${mutants.length} mutants are rejected.`,
  );
  for (const { change } of accepted) {
    const reason = HARMLESS[change];
    console.log(`  ${reason === undefined ? 'ACCEPTED' : `harmless (${reason})`}: ${change}`);
    if (reason === undefined) process.exitCode = 1;
  }
}
