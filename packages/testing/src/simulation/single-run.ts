import { TestClusterError } from '../errors.ts';
import { CLIENTS } from '../memory-network.ts';
import { startTestCluster, type TestCluster } from '../test-cluster.ts';
import {
  FAULT_KINDS,
  type Scenario,
  type SimulatedProcess,
  type SimulateOptions,
  type Simulation,
} from './public-types.ts';
import { Application } from './application-instance.ts';
import { check } from './check-argument.ts';
import { FaultInjector, type FaultOptions } from './faults.ts';
import { rejectFakeTimers } from './node-globals.ts';
import { startJobs, type JobPlan } from './scheduled-jobs.ts';
import { running, Scheduler } from './scheduler.ts';
import { siteOf } from './trace.ts';
import { expectProgress } from './infinite-loop-watchdog.ts';
import { checkSetupArguments } from '../setup-arguments.ts';

/** Few ticks, because they are most of the work of an idle cluster. */
const TIMING = { tickMs: 100, heartbeatMs: 200, electionTimeoutMs: 1_000 };
const RUN_MS_MAX = 3_600_000;
const ENDLESS = 'the scenario did not end within an hour of virtual time';

/** One run of a scenario with one seed. */
export interface Run {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly injector: FaultInjector;
  /** Whether the failure is of the scenario itself, and not of a process or a remote call. */
  isScenarioFailure: boolean;
}

export async function perform(
  scenario: Scenario,
  options: SimulateOptions,
  seed: number,
  plan?: JobPlan,
  faults: FaultOptions = {},
): Promise<Run> {
  rejectFakeTimers();
  const { servers = 1, ioTimeoutMs = 30_000 } = options;
  const server = { metrics: false, ...options.server, timing: { ...TIMING, ...options.server?.timing } };
  const scheduler = new Scheduler(seed, plan?.wallStartMs);
  const run = { seed, scheduler, injector: new FaultInjector(seed, scheduler, faults), isScenarioFailure: false };
  const applications: Application[] = [];
  // A failure of the scenario itself is often a lack of progress, which no single event explains.
  const fail = (error: unknown): void => {
    for (const app of applications) app.logLocks(applications);
    run.isScenarioFailure ||= scheduler.failure === undefined;
    scheduler.fail(error);
  };
  const { exitCode } = process;
  process.exitCode = undefined;
  await scheduler.run(async () => {
    void scheduler.world.sleep(RUN_MS_MAX).then(() => fail(new TestClusterError('DEADLINE_EXCEEDED', ENDLESS)));
    const cluster = await startTestCluster({ servers, server });
    preventHttp2(cluster);
    if (plan !== undefined) startJobs(plan, scheduler, cluster);
    try {
      await scenario(simulationOf(run, cluster, applications));
    } catch (error) {
      fail(error);
    }
  }, ioTimeoutMs);
  expectProgress();
  // The property cannot be replaced, so a simulated process sets that of the test runner.
  process.exitCode = exitCode;
  const cleanups = Promise.allSettled(scheduler.cleanups.map((cleanUp) => cleanUp()));
  // After a timeout, a cleanup may be queued behind the call that hangs.
  if (scheduler.failure === undefined || scheduler.waits.size === 0) await cleanups;
  return run;
}

/**
 * A client falls back to HTTP/2 if a server accepts its connection and then stays silent, but
 * node:http2 runs in real time. Without the event `connect`, that looks like a failure to connect.
 */
function preventHttp2({ network }: TestCluster): void {
  const connect = network.connect.bind(network);
  network.connect = (from, address) => {
    const socket = connect(from, address);
    if (from < CLIENTS) queueMicrotask(() => socket.removeAllListeners('connect'));
    return socket;
  };
}

function simulationOf(
  { seed, scheduler, injector }: Run,
  cluster: TestCluster,
  applications: Application[],
): Simulation {
  const checkMs = (ms: number, min: number, name = 'ms'): void =>
    check(Number.isFinite(ms) && ms >= min && ms < RUN_MS_MAX, name, ms, `at least ${min}, and less than an hour`);
  const sim: Simulation = {
    seed: Math.abs(seed),
    cluster,
    get nowMs() {
      return scheduler.nowMs;
    },
    process: (name, main, options = {}, extra?: unknown) => {
      checkSetupArguments('process(name, main, options)', options, extra);
      const { restartOnCrash = false, killAfterMs = 10_000, ...unknown } = options;
      checkMs(killAfterMs, 0, 'killAfterMs');
      check(
        typeof name === 'string' && applications.every((app) => app.name !== name),
        'name',
        name,
        'a unique string',
      );
      const isFile = typeof main === 'string' || main instanceof URL;
      check(isFile || typeof main === 'function', 'main', main, 'a function, or the path or URL of a file');
      const start = isFile ? (p: SimulatedProcess) => p.run(main) : main;
      check(
        typeof restartOnCrash === 'boolean' && Object.keys(unknown).length === 0,
        'options',
        options,
        '{ restartOnCrash: boolean, killAfterMs: number }',
      );
      applications.push(
        new Application({ scheduler, injector, cluster }, name, start, { restartOnCrash, killAfterMs }),
      );
    },
    faults: async (ms, kinds = FAULT_KINDS) => {
      checkMs(ms, 1_000);
      const areKnown =
        Array.isArray(kinds) && kinds.every((kind) => (FAULT_KINDS as readonly unknown[]).includes(kind));
      check(areKnown && kinds.length > 0, 'kinds', kinds, `an array of some of ${FAULT_KINDS.join(', ')}`);
      if (applications.length === 0)
        throw new TestClusterError('WRONG_STATE', 'call sim.process() before sim.faults()');
      await injector.inject(ms, kinds, cluster, applications);
    },
    sleep: async (ms) => {
      checkMs(ms, 0);
      const owner = running() ?? scheduler.world;
      return owner.keepAlive(owner.sleep(ms));
    },
    outside: (call) => scheduler.outside({ what: 'sim.outside()', site: siteOf(Reflect.get(sim, 'outside')) }, call),
    log: (text) => {
      if (running() !== scheduler.world) injector.onActivity();
      scheduler.record(() => String(text), { site: siteOf(Reflect.get(sim, 'log'), 4) });
    },
  };
  return sim;
}
