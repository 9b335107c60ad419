import { writeFileSync } from 'node:fs';
import { formatHistory } from '../history/json-lines.ts';
import { LAB_URL, stormFragment } from './lab-link.ts';
import type { CommonSettings, DrawOptions, Level, LevelName, Outcome, Run } from './simulation-level.ts';
import { minimise } from './minimise-settings.ts';
import type { PlantedBug } from './planted-bug.ts';
import {
  cpuSeconds,
  describeAgain,
  describeCounts,
  describePlanted,
  describeSettings,
  describeUndecided,
} from './report.ts';
import { runMany, searchFor } from './run-many.ts';
import { runSeed, type RunResult } from './run-seed.ts';

/** The command-line options of `npm run vopr`, which runs the simulator. */
export interface Flags {
  /** Which simulation to run: of the core, of nodes or of the world. `both` means core and node. */
  readonly level: LevelName | 'both' | 'all';
  readonly seed?: number;
  readonly from: number;
  readonly seeds?: number;
  readonly seconds?: number;
  readonly servers?: number;
  readonly trace: boolean;
  readonly planted: boolean;
  readonly minimise: boolean;
  readonly history?: string;
  readonly bugs?: string;
  readonly mixed: boolean;
  readonly liveness: boolean;
  readonly members?: boolean;
  readonly zookeeper?: boolean;
  readonly partitions?: boolean;
}

/** Runs the `vopr` command for one level. Sets exit code 1 if a property is violated. */
export class LevelCommand<S extends CommonSettings, R extends Run<S>, O extends Outcome> {
  readonly #level: Level<S, R, O>;
  readonly #flags: Flags;
  readonly #draw: DrawOptions<S>;

  constructor(level: Level<S, R, O>, flags: Flags) {
    this.#level = level;
    this.#flags = flags;
    const { servers, bugs, mixed, liveness, members, zookeeper, partitions } = flags;
    this.#draw = {
      servers,
      mixed,
      liveness,
      members,
      zookeeper,
      partitions,
      plantedBugs: bugs === undefined ? undefined : new Set(bugs.split('+')),
    };
  }

  async run(secondsMax: number): Promise<void> {
    const { planted, seed, minimise } = this.#flags;
    if (planted) await this.#runPlanted();
    else if (seed === undefined) await this.#runMany(secondsMax);
    else if (minimise) await this.#minimise(seed);
    else await this.#runOne(seed);
  }

  async #runOne(seed: number): Promise<void> {
    const { trace, history } = this.#flags;
    const result = await runSeed(this.#level, seed, { ...this.#draw, print: trace ? print : undefined });
    print(describeSettings(result.settings));
    const { events, committed, operations, simulatedSeconds, traceHash } = result;
    print(
      `${this.#level.name} seed ${seed}: ${events} events, ${committed} blocks committed, ${operations} operations, ` +
        `${simulatedSeconds.toFixed(1)} simulated seconds, trace ${traceHash}`,
    );
    if (history !== undefined && result.history !== undefined) writeFileSync(history, formatHistory(result.history));
    this.#report(result);
  }

  async #minimise(seed: number): Promise<void> {
    const override = await minimise(this.#level, seed, this.#draw, print);
    if (override === undefined) return print(`${this.#level.name} seed ${seed} does not fail`);
    const result = await runSeed(this.#level, seed, { ...this.#draw, override, print });
    print(describeSettings(result.settings));
    this.#report(result);
  }

  async #runMany(secondsMax: number): Promise<void> {
    const { name, seeds: usual } = this.#level;
    const { from, seconds, seeds = seconds === undefined ? usual : Number.MAX_SAFE_INTEGER - from } = this.#flags;
    const started = performance.now();
    const cpuBefore = cpuSeconds();
    const elapsed = (): number => (performance.now() - started) / 1_000;
    let done = 0;
    const after = (result: RunResult<S, O>): boolean => {
      this.#report(result);
      if (++done % usual === 0) print(`${name}: ${done} seeds in ${elapsed().toFixed(0)} s`);
      return elapsed() < secondsMax;
    };
    const totals = await runMany(this.#level, { ...this.#draw, from, seeds, after });
    const rate = (totals.seeds / (cpuSeconds() - cpuBefore)).toFixed(1);
    const { committed, operations, simulatedSeconds, failures, counts } = totals;
    print(
      `${name}: ${totals.seeds} seeds (${rate} a CPU second), ${(simulatedSeconds / 3_600).toFixed(2)} simulated hours, ` +
        `${committed} blocks committed, ${operations} operations checked`,
    );
    print(describeCounts(counts));
    if (counts.has('historyJudged')) print(`${name}: ${describeUndecided(counts)}`);
    print(failures.length === 0 ? `${name}: every property held` : `${name}: ${failures.length} seeds failed`);
  }

  async #runPlanted(): Promise<void> {
    const { name, plantedBugs } = this.#level;
    const firstFailure = async (bug: PlantedBug<S>, hasAssertions: boolean): Promise<RunResult<S, O> | undefined> =>
      (await runMany(this.#level, searchFor(bug, hasAssertions))).failures[0];
    print(
      `| level | bug | known as | seeds | found by |${name === 'core' ? ' seeds with assertions | found by |' : ''}`,
    );
    for (const bug of plantedBugs) {
      if (this.#flags.liveness && bug.liveness !== true) continue;
      const searches = [await firstFailure(bug, false)];
      if (name === 'core') searches.push(await firstFailure(bug, true));
      if (searches[bug.needsAssertions === true ? 1 : 0] === undefined) process.exitCode = 1;
      print(describePlanted(name, bug, searches));
    }
  }

  #report({ seed, failure }: RunResult<S, O>): void {
    if (failure === undefined) return;
    process.exitCode = 1;
    print(`${this.#level.name} seed ${seed}: ${failure.name}: ${failure.message}`);
    print(`  to replay it with a trace: ${describeAgain(this.#level.name, seed, this.#flags)}`);
    if (this.#level.name !== 'core' || this.#flags.liveness) return;
    print(`  to watch, while npm run lab runs: ${LAB_URL}${stormFragment(seed, this.#flags)}`);
    if (failure.message.startsWith('electable-has-commits'))
      print('  the lab omits this checker: its run continues, and may lose nothing');
  }
}

function print(line: string): void {
  console.log(line);
}
