import { inspect } from 'node:util';
import { TestClusterError } from '../errors.js';
import { CLIENTS } from '../memory-network.js';
import { startTestCluster, type TestCluster } from '../test-cluster.js';
import { FAULT_KINDS, type Scenario, type SimulateOptions, type Simulation } from './api.js';
import { Application } from './application.js';
import { FaultInjector, type Injected } from './faults.js';
import { rejectFakeTimers } from './node-globals.js';
import { running, Scheduler } from './scheduler.js';
import { siteOf } from './trace.js';
import { expectProgress } from './watchdog.js';

/** Few ticks, because they are most of the work of an idle cluster. */
const TIMING = { tickMs: 100, heartbeatMs: 200, electionTimeoutMs: 1_000 };
const RUN_MS_MAX = 3_600_000;
const ENDLESS = 'the scenario did not end within an hour of virtual time';

/** @throws {@link TestClusterError} `BAD_ARGUMENTS` unless the value is valid. */
export function check(isValid: boolean, name: string, value: unknown, rule: string): void {
  if (!isValid) throw new TestClusterError('BAD_ARGUMENTS', `${name} = ${inspect(value)}: must be ${rule}`);
}

/** One run of a scenario with one seed. */
export interface Run {
  readonly seed: number;
  readonly scheduler: Scheduler;
  readonly injector: FaultInjector;
}

/** @param only - The faults to inject. Default: all. */
export async function perform(
  scenario: Scenario,
  options: SimulateOptions,
  seed: number,
  only?: Injected,
): Promise<Run> {
  rejectFakeTimers();
  const { servers = 1, ioTimeoutMs = 30_000 } = options;
  const server = { metrics: false, ...options.server, timing: { ...TIMING, ...options.server?.timing } };
  const scheduler = new Scheduler(seed);
  const run = { seed, scheduler, injector: new FaultInjector(seed, scheduler, only) };
  await scheduler.run(async () => {
    void scheduler.world
      .sleep(RUN_MS_MAX)
      .then(() => scheduler.fail(new TestClusterError('DEADLINE_EXCEEDED', ENDLESS)));
    const cluster = await startTestCluster({ servers, server });
    preventHttp2(cluster);
    await scenario(simulationOf(run, cluster));
  }, ioTimeoutMs);
  expectProgress();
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

function simulationOf({ seed, scheduler, injector }: Run, cluster: TestCluster): Simulation {
  const applications: Application[] = [];
  const checkMs = (ms: number, min: number): void =>
    check(Number.isFinite(ms) && ms >= min && ms < RUN_MS_MAX, 'ms', ms, `at least ${min}, and less than an hour`);
  const sim: Simulation = {
    seed,
    cluster,
    get nowMs() {
      return scheduler.nowMs;
    },
    process: (name, main, options = {}) => {
      const { restartOnCrash = false, ...unknown } = options;
      check(
        typeof name === 'string' && applications.every((app) => app.name !== name),
        'name',
        name,
        'a unique string',
      );
      check(typeof main === 'function', 'main', main, 'a function');
      check(
        typeof restartOnCrash === 'boolean' && Object.keys(unknown).length === 0,
        'options',
        options,
        '{ restartOnCrash: boolean }',
      );
      applications.push(new Application({ scheduler, injector, cluster }, name, main, restartOnCrash));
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
    sleep: async (ms) => (checkMs(ms, 0), (running() ?? scheduler.world).sleep(ms)),
    outside: (call) => scheduler.outside({ what: 'sim.outside()', site: siteOf(Reflect.get(sim, 'outside')) }, call),
    log: (text) => {
      if (running() !== scheduler.world) injector.onActivity();
      scheduler.record(() => String(text), { site: siteOf(Reflect.get(sim, 'log')) });
    },
  };
  return sim;
}
