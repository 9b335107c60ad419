/** Runs the generated program of a seed in a simulated process, and injects its faults. */
import { EventEmitter, once } from 'node:events';
import { type Simulation } from '@zkl/testing/simulation';
import * as clientSdk from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { Redlock } from '@zkl/redlock';
import { Execution, type ExecutionEvents, type Rule } from './execution.ts';
import { allUses, drawProgram, type Fault, type Program } from './program.ts';
import { RUN, type Sdk } from './recipes.ts';
import { simulateNewSeeds } from '../new-seeds.ts';

export const THIS_SDK: Sdk = { ...clientSdk, Lock, Redlock };

/** Longer than any generated program runs. */
const SETTLE_MS = 600_000;

export interface Broken {
  readonly seed: number;
  readonly rule: Rule;
  /** The name of the use in `drawProgram(seed)`. */
  readonly name: string;
}

/** The rules that the programs of some seeds break. `ZKL_SEED` runs only that seed. */
export async function findBroken(sdk: Sdk, seeds: number, simulateSeeds = simulateNewSeeds): Promise<Broken[]> {
  const found = new Map<string, Broken>();
  await simulateSeeds(
    async (sim) => {
      await run(sim, sdk, (rule, name) => found.set(`${sim.seed} ${rule}`, { seed: sim.seed, rule, name }));
    },
    { seeds, ioTimeoutMs: 240_000 },
  );
  return [...found.values()];
}

async function run(sim: Simulation, sdk: Sdk, onBroken: ExecutionEvents['onBroken']): Promise<void> {
  const program = drawProgram(sim.seed);
  const { drainTimeoutMs, sessionTimeoutMs, faults } = program;
  const other = sim.cluster.client({ logger: false });
  const progress = new EventEmitter();
  const untilDue = ({ step, delayMs }: Fault) =>
    once(progress, `step ${step}`).then(() => (delayMs > 0 ? sim.sleep(delayMs) : undefined));
  const outage = faults.find(({ kind }) => kind === 'outage');
  const recovered = outage && untilDue(outage).then(() => restartCluster(sim, program));
  const contention = contend(sim, other, program);
  let execution!: Execution;

  sim.process('app', async () => {
    const { endpoints } = sim.cluster;
    const client = sdk.createClient({ endpoints, drainTimeoutMs, sessionTimeoutMs, timeoutMs: sessionTimeoutMs });
    if (execution !== undefined) return client.exists('/');
    let step = 0;
    const onStep = (): void => void progress.emit(`step ${step++}`);
    execution = new Execution(sdk, client, program, { onStep, onBroken });
    const stops = faults.map(async (fault) => {
      await untilDue(fault);
      if (fault.kind === 'close') await execution.close();
      if (fault.kind !== 'kill') return;
      progress.emit('end');
      process.exit(0);
    });
    onStep();
    const discovery = checkDiscovery(sdk, client, (rule) => !execution.isClosed && onBroken(rule, 'discovery'));
    await execution.run();
    // A function that throws leaves out steps, and the faults must still happen.
    while (faults.some((fault) => fault.step >= step)) onStep();
    await Promise.all([discovery, ...stops]);
    return progress.emit('end');
  });

  const hasEnded = await Promise.race([once(progress, 'end'), sim.sleep(SETTLE_MS)]);
  if (!hasEnded) return onBroken('a call never settles', 'app');
  await Promise.all([recovered, contention, sim.sleep(1_000)]);
  await checkZnodes(other, program, execution, onBroken);
  await sim.faults(1_000, ['kill']);
  await sim.sleep(300);
}

/** Resolves when the sessions from before the outage have expired. */
async function restartCluster(sim: Simulation, { outageMs, sessionTimeoutMs }: Program): Promise<void> {
  const server = sim.cluster.servers[0]!;
  await server.kill();
  await sim.sleep(outageMs);
  await server.start();
  await sim.sleep(sessionTimeoutMs + 2_000);
}

/** Holds some of the program's locks for a while, and records no job. */
function contend(sim: Simulation, other: clientSdk.Client, { uses }: Program): Promise<unknown> {
  const busy = allUses(uses).filter(
    ({ kind, busyMs }) => busyMs > 0 && !['onlyOne', 'partition', 'schedule'].includes(kind),
  );
  const fail = (): Promise<void> => Promise.reject(new Error('failed'));
  return Promise.allSettled(
    busy.map(({ kind, name, busyMs }) => RUN[kind](THIS_SDK, other, name, () => sim.sleep(busyMs).then(fail))),
  );
}

async function checkDiscovery(sdk: Sdk, client: clientSdk.Client, onBroken: (rule: Rule) => void): Promise<void> {
  const services = new sdk.ServiceDirectory(client, '/services');
  services.announce('app', 'own', {});
  const view = await services.follow('app').catch(() => void onBroken('a view fails at the start'));
  if (!view) return;
  let wasListed = view.instances().length > 0;
  view.onChange(({ length }) => {
    if (length === 0 && wasListed) onBroken('a healthy instance is not listed');
    wasListed = length > 0;
  });
}

async function checkZnodes(
  client: clientSdk.Client,
  { faults }: Program,
  { frames }: Execution,
  onBroken: ExecutionEvents['onBroken'],
): Promise<void> {
  await using mirror = await client.mirror('/');
  const isHealthy = faults.every(({ kind }) => kind === 'close');
  const held = [...mirror.nodes()].filter(({ path }) => /lock-\d+$|^\/(redlock|only-one)\//.test(path));
  for (const frame of frames) {
    const { use, state, isUnfinished, mayFail, hasResolved } = frame;
    const isRecorded =
      mirror.get(`/schedules/${use.name}`)?.text().includes('succeeded') ??
      mirror.get(`/run-once/${use.name}/done/1`) !== undefined;
    frame.isRecorded = isRecorded;
    if (isRecorded && (state !== 'returned' || isUnfinished)) onBroken('unfinished work succeeds', use.name);
    const mustBeRecorded =
      use.kind === 'schedule' ? isHealthy && state === 'returned' && !mayFail : use.kind === 'runOnce' && hasResolved;
    if (mustBeRecorded && !isRecorded) onBroken('finished work fails', use.name);
    // A claim and a lease that the program has received are meant to outlive the client.
    const mayRemain = state !== 'waiting' && (use.kind === 'onlyOne' || use.kind === 'lease');
    const remains = held.some(({ path }) => path.split('/').includes(use.name));
    if (remains && !mayRemain && isHealthy) onBroken('an entry is left behind', use.name);
  }
}
