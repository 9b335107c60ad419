import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { ProcessCluster } from '@zkl/cli/cluster';
import type { Client } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { InvalidArgumentError } from 'commander';
import { buildProgram } from '../../../tests/build/build-program.ts';
import { until } from '../../../tests/support/until.ts';
import { withCluster } from '../bench-cluster.ts';
import { Generator } from '../compare/generators/generator.ts';
import { Fleet } from '../fleet/fleet.ts';
import { dialerOf } from '../limits/zookeeper-session.ts';
import { builtSdk } from '../locks/built-sdk.ts';
import { Cleanup } from '../cleanup.ts';
import { EventLoopProbe } from '../event-loop-probe.ts';
import { LOAD_SCENES } from './load-scenes.ts';
import type { Run, Scene } from './scene.ts';
import { SESSION_SCENES } from './session-scenes.ts';
import { WATCH_SCENES } from './watch-scenes.ts';
import { WRITE_SCENES } from './write-scenes.ts';

/** Options of `bench turns`. */
export interface BenchTurnsOptions {
  readonly servers: number;
  readonly runs: number;
  readonly tls?: boolean | undefined;
  /** The directory of a built checkout, whose servers run instead of this tree's. */
  readonly checkout?: string | undefined;
}

/** A scene at its chosen size. */
type NamedScene = Scene & { readonly name: string };

/** What the runs of a scene share. */
interface Stage {
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly probe: EventLoopProbe;
  readonly bystander: Generator | undefined;
}

/** The figures of one run, by their labels. */
type Figures = Readonly<Record<string, number | undefined>>;

const SCENES: Readonly<Record<string, Scene>> = { ...WRITE_SCENES, ...WATCH_SCENES, ...SESSION_SCENES, ...LOAD_SCENES };

/** An election that a scene has caused begins within the servers' election timeout. */
const AFTERMATH_MS = 600;

export const SCENES_HELP = `\nScenes, with their default sizes:\n${Object.entries(SCENES)
  .map(([name, scene]) => `  ${name.padEnd(18)}${describe(scene)}`)
  .join('\n')}`;

/** Parses `name` or `name:size`, and appends it to the scenes so far. */
export function addScene(word: string, before: readonly NamedScene[] = []): NamedScene[] {
  const [, name = '', size] = /^([a-z-]+)(?::([1-9]\d*))?$/.exec(word) ?? [];
  if (!Object.hasOwn(SCENES, name)) throw new InvalidArgumentError('Give the name of a scene, or NAME:SIZE.');
  return [...before, { ...SCENES[name]!, name, ...(size !== undefined && { size: Number(size) }) }];
}

/**
 * Prints the longest turn of the servers' event loops in each scene. A scene that fails sets the
 * exit code, and the others still run. Needs Linux.
 */
export async function benchTurns(
  chosen: readonly NamedScene[],
  options: BenchTurnsOptions,
  print: (line: string) => void,
): Promise<void> {
  await using cleanup = new Cleanup();
  using probe = new EventLoopProbe();
  const serverProgram = await serverOf(cleanup, options.checkout);
  const { createClient } = await builtSdk(cleanup);
  const { servers, runs } = options;
  const serverArgs = ['--zookeeper-enabled', '--log-level', 'info'];
  for (const scene of chosen.length > 0 ? chosen : Object.keys(SCENES).flatMap((name) => addScene(name))) {
    print(`${scene.name}: ${describe(scene)}`);
    const { policy } = scene;
    const settings = { servers, tls: options.tls || policy !== undefined, policy, environment: probe.environment };
    await withCluster({ ...settings, serverArgs, serverProgram }, async (cluster) => {
      const { endpoints, tls } = cluster;
      await using client = createClient({
        endpoints,
        tls,
        timeoutMs: 120_000,
        attemptTimeoutMs: 60_000,
        logger: false,
      });
      await using bystander = servers > 1 ? await startBystander(cluster) : undefined;
      for (let run = 0; run < runs; run++) {
        const figures = Object.entries(await play({ cluster, client, probe, bystander }, scene, run === 0));
        const cells = figures.flatMap(([label, value]) => (value === undefined ? [] : `${label} ${Math.round(value)}`));
        print(`  ${cells.join('; ')}`);
      }
    }).catch((error: unknown) => {
      print(`  failed: ${String(error)}`);
      process.exitCode = 1;
    });
  }
}

function describe({ size, title }: Scene): string {
  return `${size.toLocaleString('en')} ${title}`;
}

async function serverOf(cleanup: Cleanup, checkout: string | undefined): Promise<string> {
  if (checkout === undefined) {
    const build = await buildProgram('@zkl/server', 'zkl-server');
    cleanup.defer(() => build.remove());
    return build.program;
  }
  const program = resolve(checkout, 'packages/server/dist/bin/zkl-server.js');
  if (!existsSync(program)) throw new Error(`${program} is missing. Run "npm run build" in that checkout.`);
  return program;
}

/** It has its own process, so that the scene's clients cannot delay it. */
async function startBystander({ endpoints, tls, folder }: ProcessCluster): Promise<Generator> {
  const program = fileURLToPath(await freshProgram('benchmarks/src/bin/bystander.ts'));
  const args = { endpoints: endpoints.join(','), 'tls-directory': tls ? dirname(tls.caFile) : '' };
  return Generator.start({ command: process.execPath, args: [program] }, args, join(folder, 'bystander.log'));
}

async function play(stage: Stage, scene: Scene, isFirst: boolean): Promise<Figures> {
  const { cluster, client } = stage;
  await settle(stage);
  const dialer = dialerOf(cluster, (await cluster.leader()).address);
  const dial: Run['dial'] = () => dialer(0, 0);
  await using cleanup = new Cleanup();
  using fleet = new Fleet(dial);
  let figures: Figures = {};
  const record: Run['measure'] = async (action) => void (figures = await measure(stage, action));
  await scene.play({ cluster, client, fleet, dial, size: scene.size, isFirst, cleanup, measure: record });
  return figures;
}

async function measure(stage: Stage, action: Parameters<Run['measure']>[0]): Promise<Figures> {
  const { cluster, probe, bystander } = stage;
  const epochBefore = await settle(stage);
  bystander?.send({});
  await bystander?.next('start');
  await probe.reset(cluster);
  const { watchers, unregistered, lastLockMs } = (await action()) ?? {};
  if (bystander) await settle(stage).then(() => delay(AFTERMATH_MS));
  const epoch = await settle(stage);
  bystander?.send({});
  const seen = await bystander?.next('end');
  return {
    'longest turn (ms of CPU)': probe.longestMs(cluster),
    elections: seen && epoch - epochBefore,
    'lost sessions': seen && Number(seen['lost']),
    'longest wait (ms)': seen && Number(seen['waitMs']),
    'watches reset': watchers?.filter(({ isReset }) => isReset).length,
    'watches ended': watchers?.filter(({ hasEnded }) => hasEnded).length,
    'failed registrations': unregistered,
    'last lock freed (ms late)': lastLockMs,
  };
}

/**
 * Waits until all servers have applied all writes so far, and resolves with their epoch. The last
 * request reaches a server in a later turn, so its probe has recorded those before.
 */
async function settle({ cluster, client }: Stage): Promise<number> {
  const { zxid } = await client.put('/settled', '');
  const epochOfAll = async (): Promise<number | undefined> => {
    const all = (await cluster.status()).map(({ status }) => status);
    const epoch = all[0]?.epoch;
    return all.every((one) => one?.serving && one.epoch === epoch && one.appliedZxid >= zxid) ? epoch : undefined;
  };
  await until('all servers to catch up', epochOfAll);
  return await until('all servers to respond again', epochOfAll);
}
