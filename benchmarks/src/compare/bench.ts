import { join } from 'node:path';
import { Generator, type GeneratorArgs, type GeneratorEvent } from './generators/generator.ts';
import type { KeptResources } from './kept-resources.ts';
import type { Metrics, Round } from './results.ts';
import { laterWarmupSeconds, type Settings } from './settings.ts';
import { Cluster } from './systems/cluster.ts';
import { productOf, type Launch, type ServerKind, type SystemName } from './systems/system.ts';
import { usageOf } from './systems/usage.ts';
import type { Toolbox } from './toolbox.ts';

/** The context of a run, which every row receives. */
export interface Bench {
  readonly toolbox: Toolbox;
  readonly settings: Settings;
  /** Aborted by SIGINT and SIGTERM. */
  readonly signal: AbortSignal;
  /** The measurements so far. */
  readonly rounds: Round[];
  readonly warm: KeptResources<WarmServers>;
  /** The stopped clusters of the row `restart`. */
  readonly filled: KeptResources<Cluster>;
  /** Prints progress. */
  readonly say: (line: string) => void;
}

/** Servers that keep running between their turns, so that they are warmed up only once. */
export interface WarmServers extends AsyncDisposable {
  readonly cluster: Cluster;
  /** ZooKeeper's generator, which takes long to warm up too. */
  readonly jvm: Generator | undefined;
  /** The rows that have run on these servers. */
  readonly rows: Set<string>;
}

interface GeneratorOptions {
  /** A running generator in the mode `jobs`. Default: a new process. */
  readonly jvm?: Generator | undefined;
  /** Default: the system's own generator. */
  readonly launch?: Launch | undefined;
  /** By default a generator gets only the leader's address, unless it uses zkl's SDK. */
  readonly to?: 'all';
}

/** Runs a new cluster for the duration of `body`. */
export async function withServers<T>(
  bench: Bench,
  system: SystemName,
  body: (cluster: Cluster) => Promise<T>,
  options: { readonly size?: number; readonly kind?: ServerKind } = {},
): Promise<T> {
  bench.signal.throwIfAborted();
  const kind = options.kind ?? bench.toolbox.servers(system);
  await using cluster = await Cluster.start(kind, options.size ?? bench.settings.servers);
  return await untilAborted(bench.signal, body(cluster));
}

/** Runs a load generator for the duration of `body`. */
export async function withGenerator<T>(
  bench: Bench,
  cluster: Cluster,
  args: GeneratorArgs,
  body: (generator: Generator) => Promise<T>,
  options: GeneratorOptions = {},
): Promise<T> {
  bench.signal.throwIfAborted();
  const all = await cluster.endpoints();
  const usesSdk = productOf(cluster.system) === 'zkl' && options.launch === undefined;
  const endpoints = usesSdk || options.to === 'all' ? all : all.slice(0, 1);
  const launch = options.launch ?? bench.toolbox.load(cluster.system);
  const common = { endpoints: endpoints.join(','), writer: all[0] ?? '', 'value-bytes': bench.settings.valueBytes };
  if (options.jvm) {
    options.jvm.send({ ...common, ...args });
    const result = await untilAborted(bench.signal, body(options.jvm));
    options.jvm.send({ mode: 'close' });
    await untilAborted(bench.signal, options.jvm.next('closed'));
    return result;
  }
  const logFile = join(cluster.logFolder, 'generator.log');
  await using generator = Generator.start(launch, { ...common, ...args }, logFile);
  return await untilAborted(bench.signal, body(generator));
}

/** One run of load: its rate, its latencies, and the CPU time per call. */
export async function measureLoad(
  bench: Bench,
  cluster: Cluster,
  args: GeneratorArgs,
  options: GeneratorOptions & { readonly isWarm?: boolean } = {},
): Promise<Metrics> {
  const { settings } = bench;
  const warmupSeconds = options.isWarm ? laterWarmupSeconds(settings) : settings.warmupSeconds;
  const leader = await cluster.leader();
  const times = { ms: Math.round(settings.seconds * 1_000), 'warmup-ms': warmupSeconds * 1_000 };
  const jit = cluster.system === 'zookeeper' && {
    'jit-ms-max': settings.jitSecondsMax * 1_000,
    'server-pids': cluster.ids.map((id) => cluster.pidOf(id)).join(','),
  };
  return await withGenerator(
    bench,
    cluster,
    { mode: 'load', ...times, ...jit, ...args },
    async (generator) => {
      await generator.next('start');
      const [before, ownBefore] = await Promise.all([cluster.usage(), usageOf(generator.pid)]);
      const end = await generator.next('end');
      const [after, ownAfter] = await Promise.all([cluster.usage(), usageOf(generator.pid)]);
      const used = (id: number): number => (after.get(id)?.cpuMs ?? Number.NaN) - (before.get(id)?.cpuMs ?? Number.NaN);
      const servers = cluster.ids.map(used).reduce((sum, ms) => sum + ms, 0);
      const resident = [...after.values()].map(({ residentBytes }) => residentBytes);
      const ops = numberOf(end, 'ops');
      return {
        rate: (ops / numberOf(end, 'ms')) * 1_000,
        ...Object.fromEntries(['p50', 'p99', 'p999', 'max'].map((name) => [name, numberOf(end, name)])),
        errors: numberOf(end, 'errors'),
        serverCpuUs: (servers * 1_000) / ops,
        leaderCpuUs: (used(leader) * 1_000) / ops,
        clientCpuUs: ((ownAfter.cpuMs - ownBefore.cpuMs) * 1_000) / ops,
        residentMb: Math.max(...resident) / 1e6,
      };
    },
    options,
  );
}

/** Makes `args.count` writes as fast as possible. */
export async function fill(bench: Bench, cluster: Cluster, args: GeneratorArgs): Promise<GeneratorEvent> {
  const parallel = { connections: productOf(cluster.system) === 'zkl' ? 1 : 8, 'in-flight': 1_024 };
  return await withGenerator(bench, cluster, { mode: 'fill', ...parallel, ...args }, (generator) =>
    generator.next('end'),
  );
}

/** A numeric field of an event; NaN if it is missing. */
export function numberOf(event: GeneratorEvent, name: string): number {
  return Number(event[name] ?? Number.NaN);
}

/** Settles like `work`, or rejects as soon as the signal is aborted. */
export async function untilAborted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  let stop: (() => void) | undefined;
  const aborted = new Promise<never>((_, reject) => {
    stop = () => reject(signal.reason as Error);
    signal.addEventListener('abort', stop, { once: true });
  });
  try {
    signal.throwIfAborted();
    return await Promise.race([work, aborted]);
  } finally {
    if (stop) signal.removeEventListener('abort', stop);
    // Abandoned work fails when its servers stop, which must not be an unhandled rejection.
    work.catch(() => undefined);
  }
}
