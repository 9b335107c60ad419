import { TestClusterError } from '../errors.ts';
import type { Scenario, SimulateOptions, SimulateResult } from './public-types.ts';
import { SiteCoverage } from './call-sites.ts';
import { check } from './check-argument.ts';
import { realValuesOf } from './unsimulated-values.ts';
import type { Run } from './single-run.ts';
import { running } from './scheduler.ts';
import { SeedRunner, type Replay } from './seed-runner.ts';
import { withSourcePositions } from './source-maps.ts';
import { isTargeted } from './targeted-fault-plan.ts';
import { difference, excerpt, format } from './trace.ts';
import { checkSetupArguments } from '../setup-arguments.ts';

const SEED_RULE = 'a positive integer, or a negative one for a targeted seed';
const OPTIONS = [
  'seeds',
  'budgetMs',
  'targetedSeeds',
  'seed',
  'minimise',
  'ioTimeoutMs',
  'onTrace',
  'servers',
  'server',
];

/**
 * Runs a scenario once for each seed: the application's processes and a cluster, in virtual time.
 * The scenario must create all its state itself, because it is also called to replay a seed.
 *
 * @throws An `Error` for the first seed that fails, with the faults that it needs and the original
 *   error as its `cause`. A `TestClusterError` if the options are invalid, or if the scenario
 *   proves nothing: no fault took effect, or it is not repeatable.
 */
export async function simulate(scenario: Scenario, options: SimulateOptions = {}): Promise<SimulateResult> {
  checkSetupArguments('simulate(scenario, options)', options, arguments[2]);
  return simulateFrom(1, scenario, options);
}

/** `simulate`, with another first seed for its ordinary runs. Only zkl's own tests need that. */
export async function simulateFrom(
  firstSeed: number,
  scenario: Scenario,
  options: SimulateOptions,
): Promise<SimulateResult> {
  check(typeof scenario === 'function', 'scenario', scenario, 'a function');
  const { seed: only = seedOfEnvironment(), budgetMs, targetedSeeds = 0 } = validate(options);
  check(budgetMs === undefined || options.seeds === undefined, 'budgetMs', budgetMs, 'left out if seeds is given');
  if (running() !== undefined) throw new TestClusterError('WRONG_STATE', 'simulations cannot be nested');
  const coverage = targetedSeeds > 0 ? new SiteCoverage() : undefined;
  const runner = new SeedRunner(scenario, options, coverage);
  const counts = { seeds: 0, faults: 0 };
  let callsSinceFault = 0;
  const hasJobRun = new Map<string, boolean>();
  for (const seed of only === undefined ? seedsOf(firstSeed, options) : [only]) {
    const { run, replay } = await runner.run(seed);
    const { failure, trace } = run.scheduler;
    options.onTrace?.(trace.map(format), run.seed);
    if (failure instanceof TestClusterError) throw report(run, only !== undefined);
    // A targeted run may miss the calls that its faults wait for, which is no flaw of the scenario.
    if (failure === undefined && (seed === only || !isTargeted(seed))) rejectIdle(run);
    if (failure !== undefined || counts.seeds === 0) rejectDifference(run, await replay());
    if (failure !== undefined)
      throw report(options.minimise === false ? run : await minimise(run, replay), only !== undefined);
    counts.seeds += 1;
    counts.faults += run.injector.injected.size;
    callsSinceFault += run.injector.callsSinceFault;
    for (const [path, { hasRun }] of run.scheduler.jobs) hasJobRun.set(path, hasRun || hasJobRun.get(path) === true);
  }
  if (callsSinceFault === 0)
    throw provesNothing('the processes had finished before the first fault. Keep them working');
  const result = { ...counts, ...(coverage && { sitesNeverHit: coverage.neverHit() }) };
  const jobsNeverRun = [...hasJobRun.keys()].filter((path) => !hasJobRun.get(path)).sort();
  if (jobsNeverRun.length === 0) return result;
  process.emitWarning(`The simulation proves nothing about jobs that ran in no seed: ${jobsNeverRun.join(', ')}`, {
    code: 'ZKL_JOBS_NEVER_RUN',
  });
  return { ...result, jobsNeverRun };
}

function* seedsOf(first: number, { seeds = 20, budgetMs, targetedSeeds = 0 }: SimulateOptions): Generator<number> {
  const startMs = performance.now();
  let done = 0;
  do yield first + done++;
  while (budgetMs ? performance.now() - startMs < budgetMs : done < seeds);
  for (let count = 1; count <= targetedSeeds; count++) yield -count;
}

function validate(options: SimulateOptions): SimulateOptions {
  check(Object(options) === options, 'options', options, 'an object');
  const { targetedSeeds = 0, seed = 1, ...others } = options;
  check(Number.isSafeInteger(targetedSeeds) && targetedSeeds >= 0, 'targetedSeeds', targetedSeeds, 'an integer from 0');
  check(Number.isSafeInteger(seed) && seed !== 0, 'seed', seed, SEED_RULE);
  for (const [name, value] of Object.entries(others) as [string, unknown][]) {
    check(OPTIONS.includes(name), 'an option', name, `one of ${OPTIONS.join(', ')}`);
    const type = { minimise: 'boolean', onTrace: 'function', server: 'object' }[name];
    const isValid = type === undefined ? Number.isSafeInteger(value) && Number(value) > 0 : typeof value === type;
    check(value === undefined || isValid, name, value, type === undefined ? 'a positive integer' : `of type ${type}`);
  }
  return options;
}

function seedOfEnvironment(): number | undefined {
  const text = process.env['ZKL_SEED'] ?? '';
  check(/^(-?[1-9]\d{0,14})?$/.test(text), 'ZKL_SEED', text, SEED_RULE);
  return text === '' ? undefined : Number(text);
}

const provesNothing = (why: string): Error =>
  new TestClusterError('WRONG_STATE', `the simulation proves nothing: ${why}`);

function rejectIdle({ seed, injector }: Run): void {
  const advice = injector.targeting?.profile.periodMs
    ? 'It did not reach the calls that it targets, so run all seeds'
    : 'Call sim.process(), and await sim.faults()';
  if (injector.injected.size === 0) throw provesNothing(`no fault took effect with seed ${seed}. ${advice}`);
  if (injector.calls === 0) throw provesNothing('no process made a call to zkl or through p.remote()');
}

function rejectDifference(run: Run, replay: Run): void {
  // A failure comes first, because it explains why a trace ends early.
  const [first, second] = [run, replay].map(({ scheduler }) => scheduler.failure?.message ?? 'passes');
  const outcomes = (first === 'passes') === (second === 'passes') ? [] : [`first:  ${first}\nsecond: ${second}`];
  const found = outcomes.concat(difference(run.scheduler.trace, replay.scheduler.trace) ?? []).join('\n');
  const advice = 'Create or reset all state inside the scenario: module variables and databases outlive a run.';
  if (found === '') return;
  const real = realValuesOf(run.scheduler);
  if (real.length > 0) real.push('If the code depends on such a value, give it a fixed one in the test.');
  const message = [`two runs of seed ${run.seed} differ:`, found, ...real, advice].join('\n');
  throw new TestClusterError('WRONG_STATE', message, { cause: run.scheduler.failure });
}

/** Leaves out each fault without which the run fails with the same message, except for ids. */
async function minimise(full: Run, replay: Replay): Promise<Run> {
  const kindOf = ({ scheduler }: Run) =>
    scheduler.failure?.message.split('\n')[0]!.replace(/^\S+ crashed|[\w-]{20,}|\w*\d\w*/g, '');
  let run = full;
  for (const number of [...full.injector.injected.keys()].reverse()) {
    const others = new Map(run.injector.injected);
    const milder = others.delete(number) ? await replay(others) : run;
    if (kindOf(milder) === kindOf(full)) run = milder;
  }
  return run;
}

function report({ seed, injector, scheduler: { failure, trace } }: Run, isWhole: boolean): Error {
  for (const error of [failure, failure?.cause as Error | undefined])
    if (typeof error?.stack === 'string') Reflect.set(error, 'stack', withSourcePositions(error.stack));
  const count = injector.injected.size;
  const head = `Seed ${seed} fails with ${count || 'no'} fault${count === 1 ? '' : 's'}: ${failure?.message}`;
  const lines = isWhole
    ? trace.map(format)
    : [...excerpt(trace), `Replay it, with the whole trace, with ZKL_SEED=${seed}.`];
  if (count === 0 && isTargeted(seed))
    lines.unshift('Targeted seeds are planned from runs without faults, so the scenario must not require a fault.');
  return new Error([head, ...lines].join('\n'), { cause: failure });
}
