import type { Scenario, SimulateOptions } from './public-types.ts';
import { CallProfile } from './fault-point-profile.ts';
import type { SiteCoverage } from './call-sites.ts';
import type { Injected } from './faults.ts';
import { ioHook } from './real-io-guards.ts';
import { perform, type Run } from './single-run.ts';
import { planJobs, type JobPlan } from './scheduled-jobs.ts';
import { firstSeedOfBlock, isTargeted, TargetedPlan } from './targeted-fault-plan.ts';
import { Targeting } from './fault-targeting.ts';

/** Repeats a run, with some of its faults. Default: all. */
export type Replay = (only?: Injected) => Promise<Run>;

/** The run that counts for a seed. */
export interface SeedRun {
  readonly run: Run;
  readonly replay: Replay;
}

/** Runs the seeds of a scenario, each after the runs that are needed to plan it. */
export class SeedRunner {
  readonly #scenario: Scenario;
  readonly #options: SimulateOptions;
  readonly #coverage: SiteCoverage | undefined;
  /** The run without faults of the current block of targeted seeds. */
  #profiled: (SeedRun & { readonly blockSeed: number }) | undefined;

  constructor(scenario: Scenario, options: SimulateOptions, coverage?: SiteCoverage) {
    [this.#scenario, this.#options, this.#coverage] = [scenario, options, coverage];
    ioHook.enable();
  }

  async run(seed: number): Promise<SeedRun> {
    if (!isTargeted(seed)) return this.#runWithJobs(seed);
    const blockSeed = firstSeedOfBlock(seed);
    if (this.#profiled?.blockSeed !== blockSeed) this.#profiled = { ...(await this.#profile(blockSeed)), blockSeed };
    const { scheduler, injector } = this.#profiled.run;
    if (scheduler.failure !== undefined) return this.#profiled;
    const { profile } = injector.targeting!;
    const plan = new TargetedPlan(seed, profile);
    return this.#runWithJobs(seed, (only) => new Targeting(new CallProfile(profile.words, profile), plan, only));
  }

  /** Takes the runs of two seeds, because an id can look like a name, but does not recur. */
  async #profile(blockSeed: number): Promise<SeedRun> {
    const first = await this.#runWithJobs(blockSeed, () => new Targeting(new CallProfile()));
    if (first.run.scheduler.failure !== undefined) return first;
    const { words } = first.run.injector.targeting!.profile;
    return this.#runWithJobs(blockSeed - 1, () => new Targeting(new CallProfile(words)));
  }

  async #runWithJobs(seed: number, targetingOf?: (only?: Injected) => Targeting): Promise<SeedRun> {
    const coverage = this.#coverage;
    const performWith = (jobs?: JobPlan, only?: Injected): Promise<Run> =>
      perform(this.#scenario, this.#options, seed, jobs, { only, coverage, targeting: targetingOf?.(only) });
    const first = await performWith();
    // A scenario may fail only because it expects the work of a job that it has not reached.
    const isComplete = first.scheduler.failure === undefined || first.isScenarioFailure;
    const jobs = isComplete ? planJobs(Math.abs(seed), first.scheduler.jobs, first.scheduler.nowMs) : undefined;
    const replay: Replay = (only) => performWith(jobs, only);
    return { run: jobs === undefined ? first : await replay(), replay };
  }
}
