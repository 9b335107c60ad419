/** Fails when a change to zkl's sources breaks a cut, an adapter or a scene. */
import { beforeAll, expect, it } from 'vitest';
import { referenceOf } from './sample-answers.ts';
import { GraderBundle } from './grader-bundle.ts';
import { applyCut } from './source-cuts.ts';
import { EXERCISES } from './exercises.ts';

let bundle: GraderBundle;
beforeAll(async () => {
  bundle = await GraderBundle.of(EXERCISES.map(referenceOf));
});

it.each(EXERCISES)(
  'the reference answer to exercise $number passes its scenes, with all others in place',
  (exercise) => {
    expect(bundle.failureOf(referenceOf(exercise), { seeds: 0 })).toBeUndefined();
  },
);

it.each(['b; c;', 'a; a; b;', 'a; c;'])('a cut from a to b says what to do about the source "%s"', (source) => {
  const cut = { path: 'x.ts', from: 'a', to: 'b', put: '' };
  expect(() => applyCut(source, cut, 'adapter')).toThrow(/x\.ts.*update packages\/course\/src\/source-cuts\.ts/);
});
