import { TestClusterError } from '../errors.js';
import type { Scenario, SimulateOptions, SimulateResult } from './api.js';
import { check } from './check.js';
import type { Injected } from './faults.js';
import { ioHook } from './guards.js';
import { realValuesOf } from './real-values.js';
import { perform as performRun, type Run } from './run.js';
import { planJobs } from './scheduled-jobs.js';
import { running } from './scheduler.js';
import { withSourcePositions } from './source-maps.js';
import { difference, excerpt, format } from './trace.js';
import { checkSetupArguments } from '../setup-arguments.js';

type Perform = (seed: number, only?: Injected) => Promise<Run>;

const OPTIONS = ['seeds', 'budgetMs', 'seed', 'minimise', 'ioTimeoutMs', 'onTrace', 'servers', 'server'];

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
  check(typeof scenario === 'function', 'scenario', scenario, 'a function');
  const { seed: only = seedOfEnvironment(), budgetMs, seeds = 20 } = validate(options);
  check(budgetMs === undefined || options.seeds === undefined, 'budgetMs', budgetMs, 'left out if seeds is given');
  if (running() !== undefined) throw new TestClusterError('WRONG_STATE', 'simulations cannot be nested');
  ioHook.enable();
  const [result, startMs] = [{ seeds: 0, faults: 0 }, performance.now()];
  let callsSinceFault = 0;
  const hasJobRun = new Map<string, boolean>();
  do {
    const first = await performRun(scenario, options, only ?? result.seeds + 1);
    // A scenario may fail only because it expects the work of a job that it has not reached.
    const isComplete = first.scheduler.failure === undefined || first.isScenarioFailure;
    const plan = isComplete ? planJobs(first.seed, first.scheduler.jobs, first.scheduler.nowMs) : undefined;
    const perform: Perform = (seed, faults) => performRun(scenario, options, seed, plan, faults);
    const run = plan === undefined ? first : await perform(first.seed);
    const { failure, trace } = run.scheduler;
    options.onTrace?.(trace.map(format), run.seed);
    if (failure instanceof TestClusterError) throw report(run, only !== undefined);
    if (failure === undefined) rejectIdle(run);
    if (failure !== undefined || result.seeds === 0) rejectDifference(run, await perform(run.seed));
    if (failure !== undefined)
      throw report(options.minimise === false ? run : await minimise(run, perform), only !== undefined);
    result.seeds += 1;
    result.faults += run.injector.injected.size;
    callsSinceFault += run.injector.callsSinceFault;
    for (const [path, { hasRun }] of run.scheduler.jobs) hasJobRun.set(path, hasRun || hasJobRun.get(path) === true);
  } while (only === undefined && (budgetMs ? performance.now() - startMs < budgetMs : result.seeds < seeds));
  if (callsSinceFault === 0)
    throw provesNothing('the processes had finished before the first fault. Keep them working');
  const jobsNeverRun = [...hasJobRun.keys()].filter((path) => !hasJobRun.get(path)).sort();
  if (jobsNeverRun.length === 0) return result;
  process.emitWarning(`The simulation proves nothing about jobs that ran in no seed: ${jobsNeverRun.join(', ')}`, {
    code: 'ZKL_JOBS_NEVER_RUN',
  });
  return { ...result, jobsNeverRun };
}

function validate(options: SimulateOptions): SimulateOptions {
  check(Object(options) === options, 'options', options, 'an object');
  for (const [name, value] of Object.entries(options) as [string, unknown][]) {
    check(OPTIONS.includes(name), 'an option', name, `one of ${OPTIONS.join(', ')}`);
    const type = { minimise: 'boolean', onTrace: 'function', server: 'object' }[name];
    const isValid = type === undefined ? Number.isSafeInteger(value) && Number(value) > 0 : typeof value === type;
    check(value === undefined || isValid, name, value, type === undefined ? 'a positive integer' : `of type ${type}`);
  }
  return options;
}

function seedOfEnvironment(): number | undefined {
  const text = process.env['ZKL_SEED'] ?? '';
  check(/^([1-9]\d{0,14})?$/.test(text), 'ZKL_SEED', text, 'a positive integer');
  return text === '' ? undefined : Number(text);
}

const provesNothing = (why: string): Error =>
  new TestClusterError('WRONG_STATE', `the simulation proves nothing: ${why}`);

function rejectIdle({ seed, injector }: Run): void {
  if (injector.injected.size === 0)
    throw provesNothing(`no fault took effect with seed ${seed}. Call sim.process(), and await sim.faults()`);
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
async function minimise(full: Run, perform: Perform): Promise<Run> {
  const kindOf = ({ scheduler }: Run) =>
    scheduler.failure?.message.split('\n')[0]!.replace(/^\S+ crashed|[\w-]{20,}|\w*\d\w*/g, '');
  let run = full;
  for (const number of [...full.injector.injected.keys()].reverse()) {
    const others = new Map(run.injector.injected);
    const milder = others.delete(number) ? await perform(run.seed, others) : run;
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
  return new Error([head, ...lines].join('\n'), { cause: failure });
}
