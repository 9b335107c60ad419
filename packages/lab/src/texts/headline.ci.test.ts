import { ALL_CHECKERS, stormFragment } from '@zkl/simulator/core';
import { describe, expect, it } from 'vitest';
import { parseMoment, TIME_MAX } from '../run/moment-link.ts';
import { Player } from '../run/player.ts';
import { runRandomSeeds } from '../run/random-runs.ts';
import { BREACHES } from './breach-descriptions.ts';
import { headlineOf } from './headline.ts';
import { demonstrationOf, MISTAKES } from './bug-descriptions.ts';

describe.each(MISTAKES)('the bug $bugs names an invariant', (mistake) => {
  function expectInvariant(link: string): void {
    const player = new Player({ ...parseMoment(link), at: TIME_MAX });
    const invariants = [...ALL_CHECKERS.map((create) => create(player.run.cluster).name), 'liveness'];
    const { text } = headlineOf(player);
    expect(invariants, text).toContain(/The broken rule is “(.*)”/.exec(text)?.[1]);
  }

  it('in its demonstration', () => expectInvariant(demonstrationOf(mistake)));

  it('in the random run that finds it', () => {
    const { seed } = [...runRandomSeeds(mistake.bugs)].at(-1)!;
    expectInvariant(stormFragment(seed, { bugs: mistake.bugs }));
  });
});

it('every invariant has a description', () => {
  const { cluster } = new Player(parseMoment('#seed=4')).run;
  expect(Object.keys(BREACHES)).toEqual(expect.arrayContaining(ALL_CHECKERS.map((create) => create(cluster).name)));
});
