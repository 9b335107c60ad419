/**
 * How many blocks of seeds find each bug of tests/simulation/corpus. It uses the runner behind
 * `simulate`, which itself always starts at the first seed, and runs a single seed twice.
 */
import { loadCorpus, type Program } from '../../tests/simulation/corpus/load-corpus.ts';
import { isAssertion } from '../../packages/testing/src/simulation/is-assertion.ts';
import { SeedRunner } from '../../packages/testing/src/simulation/seed-runner.ts';

export interface SimulationSettings {
  readonly blocks: number;
  readonly firstBlock: number;
  readonly programs?: readonly string[];
  readonly only?: 'targeted' | 'ordinary' | 'twins';
}

const [TARGETED_RUNS, ORDINARY_RUNS] = [20, 40];
/** A twin has one ordinary run after this many targeted ones, to compare their CPU time. */
const ORDINARY_EVERY = 5;

const range = (first: number, length: number): number[] => Array.from({ length }, (_, at) => first + at);
const targetedSeedsOf = (block: number): number[] =>
  range((block - 1) * TARGETED_RUNS + 1, TARGETED_RUNS).map((count) => -count);
const ordinarySeedsOf = (block: number): number[] => range((block - 1) * ORDINARY_RUNS + 1, ORDINARY_RUNS);

/** How many runs it takes to find the bug, or Infinity. */
async function runsToFind({ name, scenario, options = {} }: Program, seeds: readonly number[]): Promise<number> {
  const runner = new SeedRunner(scenario(false), options);
  for (const [at, seed] of seeds.entries()) {
    const { scheduler, injector } = (await runner.run(seed)).run;
    if (scheduler.failure === undefined) continue;
    if (isAssertion(scheduler.failure) && injector.injected.size > 0) return at + 1;
    throw new Error(`${name} fails with seed ${seed}, but not by its bug`, { cause: scheduler.failure });
  }
  return Infinity;
}

/** The results of `runsToFind` for each block, by the kind of seeds. */
async function search(
  program: Program,
  { blocks, firstBlock, only }: SimulationSettings,
): Promise<Map<string, number[]>> {
  const targeted: number[] = [];
  const ordinary: number[] = [];
  for (const block of range(firstBlock, blocks)) {
    if ((only ?? 'targeted') === 'targeted') targeted.push(await runsToFind(program, targetedSeedsOf(block)));
    if ((only ?? 'ordinary') === 'ordinary') ordinary.push(await runsToFind(program, ordinarySeedsOf(block)));
  }
  const half = ORDINARY_RUNS / 2;
  const both = only === undefined ? ordinary.map((runs, at) => (runs <= half ? runs : half + targeted[at]!)) : [];
  const rows = { '20 targeted': targeted, '20 ordinary + 20 targeted': both, '40 ordinary': ordinary };
  return new Map(Object.entries(rows).filter(([, runs]) => runs.length > 0));
}

/** The CPU time of targeted runs includes the runs without faults that each block needs. */
async function checkTwin({ scenario, options = {} }: Program, seeds: readonly number[]): Promise<string> {
  const runner = new SeedRunner(scenario(true), options);
  const alarms: number[] = [];
  const cpuMsOf = async (seed: number): Promise<number> => {
    const before = process.cpuUsage();
    if ((await runner.run(seed)).run.scheduler.failure !== undefined) alarms.push(seed);
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1_000;
  };
  let [targetedMs, ordinaryMs] = [0, 0];
  for (const seed of seeds) {
    targetedMs += await cpuMsOf(seed);
    if (-seed % ORDINARY_EVERY === 1) ordinaryMs += ORDINARY_EVERY * (await cpuMsOf(-seed));
  }
  const cpu = `${(targetedMs / seeds.length).toFixed(0)} ms of CPU each, ${(targetedMs / ordinaryMs).toFixed(2)} x ordinary`;
  return `${seeds.length} targeted runs, ${cpu}; false alarms: ${alarms.join(', ') || 'none'}`;
}

const shareOf = (runs: readonly number[]): string => `${runs.filter(Number.isFinite).length} of ${runs.length} blocks`;

export async function benchSimulation(settings: SimulationSettings, print: (line: string) => void): Promise<void> {
  const { programs: prefixes = [''], only, firstBlock, blocks } = settings;
  const programs = (await loadCorpus()).filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)));
  if (programs.length === 0) throw new Error(`no program's name starts with ${prefixes.join(' or ')}`);
  const totals = new Map<string, number[]>();
  for (const program of programs) {
    const label = program.name.padEnd(42);
    for (const [seeds, runs] of await search(program, settings)) {
      print(`${label}${seeds}: ${shareOf(runs)}, at runs ${runs.join(' ').replaceAll('Infinity', '-')}`);
      for (const group of ['all', program.name.split('/')[0]]) {
        const key = `${group}, ${seeds}`;
        totals.set(key, [...(totals.get(key) ?? []), ...runs]);
      }
    }
    if ((only ?? 'twins') === 'twins')
      print(`${label}twin: ${await checkTwin(program, range(firstBlock, blocks).flatMap(targetedSeedsOf))}`);
  }
  for (const key of [...totals.keys()].sort()) print(`${key}: ${shareOf(totals.get(key)!)}`);
}
