import { readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessCluster } from '@zkl/cli/cluster';
import type { Client } from '@zkl/client-sdk';
import { eventually } from '../../../tests/support/until.ts';
import { Cleanup } from '../cleanup.ts';
import type { Feature, Scene } from './feature.ts';
import type { Programs } from './interfaces.ts';

/** The cost of doing a feature's work once. */
export interface Cost {
  readonly size: number;
  /** The elapsed time in milliseconds. */
  readonly time: number;
  /** The CPU time of the client and the servers, in milliseconds. */
  readonly cpu: number;
  /** That of the servers alone. */
  readonly servers: number;
  /** The commands of `zkl` that the work has run, and the highest peak among them. */
  readonly commands: number;
  readonly peakRssMb: number;
}

/** What all measurements share. */
export interface Stage {
  readonly programs: Programs;
  readonly cluster: ProcessCluster;
  readonly admin: Client;
}

/** Prepares a new scene, measures the work, and throws unless it has had its effect. */
export async function measure(
  { programs, cluster, admin }: Stage,
  feature: Feature,
  size: number,
  work: (scene: Scene) => Promise<unknown>,
): Promise<Cost> {
  await using cleanup = new Cleanup();
  const directory = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  cleanup.defer(() => rm(directory, { recursive: true }));
  const { path: root, zxid } = await admin.create('/scene-', null, { sequential: true });
  cleanup.defer(() => admin.deleteRecursive(root));
  const paths = Array.from({ length: size }, (_, index) => `${root}/n${index}`);
  const each: Scene['each'] = async (call) => {
    if (feature.shape !== 'serial') return !(await Promise.all(paths.map(call))).includes(false);
    for (const [index, path] of paths.entries()) if ((await call(path, index)) === false) return false;
    return true;
  };
  const scene: Scene = { sdk: programs.sdk, admin, size, root, paths, path: paths[0]!, directory, cleanup, zxid, each };
  await feature.prepare?.(scene);

  programs.commands.length = 0;
  const [serversBeforeMs, ownBefore, startMs] = [serversCpuMs(cluster), process.cpuUsage(), performance.now()];
  const { result, time } = await eventually(
    feature.name,
    work(scene).then((result) => ({ result, time: performance.now() - startMs })),
  );
  const { user, system } = process.cpuUsage(ownBefore);
  const servers = serversCpuMs(cluster) - serversBeforeMs;
  const { commands } = programs;
  const clientMs = commands.reduce((sum, { cpuMs }) => sum + cpuMs, 0) || (user + system) / 1_000;
  const peakRssMb = Math.max(0, ...commands.map((usage) => usage.peakRssMb));

  if (result === false || ((await feature.check?.(scene)) ?? result) !== true) throw new Error('the result is wrong');
  return { size, time, cpu: clientMs + servers, servers, commands: commands.length, peakRssMb };
}

/** The scheduler's figures have nanoseconds. The ticks of `cpuTimeMs` are longer than most work. */
function serversCpuMs({ members }: ProcessCluster): number {
  const files = members.flatMap(({ pid }) =>
    readdirSync(`/proc/${pid}/task`).map((thread) => `/proc/${pid}/task/${thread}/schedstat`),
  );
  return files.reduce((sum, file) => sum + Number.parseInt(readFileSync(file, 'utf8'), 10) / 1e6, 0);
}
