/** Exercise 1: the student's checker must detect planted bugs with all other checkers disabled. */
import {
  ALL_CHECKERS,
  CoreCluster,
  drawSettings,
  runEventsAtOnce,
  stormFragment,
  switchPlantedBugs,
  type CheckerFactory,
} from '@zkl/simulator/core';
import { breachOf, type Breach } from '../run/run.js';
import { FIXED_MEMBERS, storms, type Objection, type Stage } from './trial.js';

const RULE = 'durable-on-quorum';
const FALSE_ALARM = `.
That is a false alarm: these servers are correct. A bare majority of the servers is enough. Dead servers
count, and so does a server that had the block on a disk that was later destroyed (world.formerDisks)`;

/** The bugs to detect, each with a seed in which the lab shows the violation. */
export const WITNESSES: Readonly<Record<string, number>> = {
  'disk-loses-a-flush': 3,
  'commit-without-quorum': 3,
  'ack-before-durable': 3,
  'leader-counts-undurable': 3,
  'driver-releases-before-flush': 3,
  'ack-new-leader-before-durable': 28,
  'ack-counts-as-new-leader-ack': 5,
  'serve-without-quorum': 5,
};

const SEEDS = Array.from({ length: Math.max(...Object.values(WITNESSES)) }, (_, index) => index + 1);

const ONLY_THIS_RULE = ALL_CHECKERS.map((create): CheckerFactory => (world) => {
  const checker = create(world);
  return checker.name === RULE ? checker : { name: checker.name };
});

export function gradeChecker(seeds: number): Stage[] {
  return [
    ...Object.keys(WITNESSES).map((bug) => ({ claim: `it detects ${bug}`, trials: [() => notices(bug)] })),
    { claim: `it reports nothing in ${seeds} runs of correct servers`, trials: storms(seeds, FALSE_ALARM) },
  ];
}

function notices(bug: string): Objection | undefined {
  for (const seed of SEEDS) {
    const breach = breachIn(seed, bug);
    if (breach?.rule === RULE) return undefined;
    if (breach?.rule === 'error') return { ...breach, link: stormFragment(seed, { ...FIXED_MEMBERS, bugs: bug }) };
  }
  const witness = WITNESSES[bug]!;
  const message = `your checker threw no Violation of this name in seeds 1 to ${SEEDS.length}. Seed ${witness} breaks the rule`;
  return { rule: RULE, message, link: stormFragment(witness, { ...FIXED_MEMBERS, bugs: bug }), needsOriginal: true };
}

function breachIn(seed: number, bug: string): Breach | undefined {
  const plantedBugs = new Set([bug]);
  switchPlantedBugs(plantedBugs);
  try {
    runEventsAtOnce(new CoreCluster(drawSettings(seed, { ...FIXED_MEMBERS, plantedBugs }), ONLY_THIS_RULE).events());
    return undefined;
  } catch (error) {
    return breachOf(error);
  }
}
