import { sample } from '@zkl/dev-tools/sample';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { JOB_RACES } from './job-table.ts';
import { OWNER_RACES } from './owner-table.ts';
import { explore, startHarness, type Harness } from './race.ts';
import { stopClock, withClock } from './stopped-clock.ts';
import { VALUE_RACES } from './value-table.ts';

const SAMPLE_SIZE = sample(0, 5, 20);

let harness: Harness;
beforeAll(async () => {
  stopClock();
  harness = await withClock(startHarness());
});
afterAll(() => withClock(harness.close()));

for (const race of [...VALUE_RACES, ...OWNER_RACES, ...JOB_RACES]) {
  it(race.name, { tags: race.isSlow === true ? ['slow'] : [] }, async () => {
    const { found, isExhaustive } = await explore(harness, race, SAMPLE_SIZE, firstSeed());
    expect([...found].filter(([outcome]) => !race.outcomes.includes(outcome))).toEqual([]);
    // An outcome that never occurs would show that the programs do not meet.
    if (isExhaustive) expect(race.outcomes.filter((outcome) => !found.has(outcome))).toEqual([]);
  });
}
