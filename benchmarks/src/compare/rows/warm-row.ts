import { join } from 'node:path';
import { measureLoad, type Bench, type WarmServers } from '../bench.ts';
import { Generator, type GeneratorArgs } from '../generators/generator.ts';
import { Cluster } from '../systems/cluster.ts';
import { endProcess, startProcess } from '../systems/process.ts';
import { productOf, type Product, type SystemName } from '../systems/system.ts';
import type { RowGroup } from './row-group.ts';

/**
 * Connections of one client process. zkl's SDK uses one. The peers get the number that costs them
 * the least CPU per call: of 1, 4, 8 and 16, etcd varied by at most a sixth up to 8, and ZooKeeper
 * improved up to 8.
 */
export const CONNECTIONS: Readonly<Record<Product, number>> = { zkl: 1, etcd: 4, zookeeper: 8 };

/** The warm-up of a row whose code is already compiled, in the servers and in the generator. */
const COMPILED = { 'warmup-ms': 1_000, 'jit-window-ms': 1_000 };

/** The generator's arguments for one row. */
export type LoadArgs = (product: Product, bench: Bench) => GeneratorArgs;

interface WarmRowOptions {
  /** Use the grpc-go generator, which supports only zkl and etcd. */
  readonly grpcGo?: boolean;
  /** Processes that compete for the CPU during the run. */
  readonly busyLoops?: number;
}

export function pipelined(op: string, inFlight: number): (product: Product) => GeneratorArgs {
  return (product) => ({ op, 'in-flight': inFlight, connections: Math.min(inFlight, CONNECTIONS[product]) });
}

/** One run of a load generator, on the servers that all such rows share. */
export function warmRow(name: string, args: LoadArgs, { grpcGo, busyLoops = 0 }: WarmRowOptions = {}): RowGroup {
  return {
    name,
    ...(grpcGo && { systems: ['zkl', 'earlier', 'etcd'] }),
    async measure(bench, system, record) {
      if (grpcGo && !bench.toolbox.hasForeignClient) return;
      const product = productOf(system);
      const start = (): Promise<WarmServers> => startServers(bench, system);
      await bench.warm.use(system, start, async ({ cluster, jvm, rows }, isNew) => {
        if (isNew) await measureLoad(bench, cluster, { ...pipelined('set', 64)(product), ms: 100 }, { jvm });
        await using _loops = startBusyLoops(busyLoops, cluster);
        const usesSdk = product === 'zkl' && !grpcGo;
        const isCompiled = product === 'etcd' || (rows.has(name) && !usesSdk);
        const own = { ...args(product, bench), ...(isCompiled && COMPILED) };
        const launch = grpcGo ? bench.toolbox.foreignLoad : undefined;
        record(name, await measureLoad(bench, cluster, own, { launch, jvm, isWarm: true }));
        rows.add(name);
      });
    },
  };
}

async function startServers({ toolbox, settings }: Bench, system: SystemName): Promise<WarmServers> {
  const cluster = await Cluster.start(toolbox.servers(system), settings.servers);
  const logFile = join(cluster.logFolder, 'generator.log');
  const jvm = system === 'zookeeper' ? Generator.start(toolbox.load(system), { mode: 'jobs' }, logFile) : undefined;
  return {
    cluster,
    jvm,
    rows: new Set(),
    async [Symbol.asyncDispose]() {
      await jvm?.[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** If the benchmark is killed, its reaper kills these like every other child process. */
function startBusyLoops(count: number, cluster: Cluster): AsyncDisposable {
  const launch = { command: process.execPath, args: ['-e', 'for (;;);'] };
  const loops = Array.from({ length: count }, () => startProcess(launch, join(cluster.logFolder, 'loops.log'), 'log'));
  return { [Symbol.asyncDispose]: async () => void (await Promise.all(loops.map(endProcess))) };
}
