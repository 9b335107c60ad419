import { join } from 'node:path';
import { measureLoad, withServers, type Bench } from '../bench.js';
import type { GeneratorArgs } from '../generators/generator.js';
import { bestOfPeers } from '../results.js';
import { laterWarmupSeconds } from '../settings.js';
import type { Cluster } from '../systems/cluster.js';
import { endProcess, startProcess } from '../systems/process.js';
import { SYSTEM_NAMES, type SystemName } from '../systems/system.js';
import { secureZklServers } from '../systems/zkl.js';
import { STARTING_SECONDS, type RowGroup } from './row-group.js';

/**
 * Connections of one client process. zkl's SDK uses one. The peers get the number that costs them
 * the least CPU per call: of 1, 4, 8 and 16, etcd varied by at most a sixth up to 8, and ZooKeeper
 * improved up to 8.
 */
const CONNECTIONS: Readonly<Record<SystemName, number>> = { zkl: 1, etcd: 4, zookeeper: 8 };

/** The rate of `tail` in a run without peers, in writes per second. */
const TAIL_RATE_ALONE = 5_000;

/** Writes per second of a nearly idle cluster. */
export const LIGHT_RATE = 45;

/** One run of a load generator. */
interface LoadRow {
  readonly id: string;
  readonly args: (system: SystemName, bench: Bench) => GeneratorArgs;
  /** Use the grpc-go generator, which supports only zkl and etcd. */
  readonly grpcGo?: boolean;
  /** Measured without a warm-up. It must be the first row of its group. */
  readonly isCold?: boolean;
  /** Processes that compete for the CPU during the run. */
  readonly busyLoops?: number;
}

function pipelined(op: string, inFlight: number): (system: SystemName) => GeneratorArgs {
  return (system) => ({ op, 'in-flight': inFlight, connections: Math.min(inFlight, CONNECTIONS[system]) });
}

function unaryGrpc(op: string, inFlight: number): LoadRow {
  return {
    id: `foreign-${op}-${inFlight}`,
    args: (system) => ({ system, op, 'in-flight': inFlight, connections: CONNECTIONS.etcd }),
    grpcGo: true,
  };
}

/** Half of the better peer's throughput in the first round, rounded to hundreds. */
function tailRate({ rounds }: Bench): number {
  const best = bestOfPeers(rounds[0], 'writes-1024', 'rate');
  return best === undefined ? TAIL_RATE_ALONE : Math.max(100, Math.round(best / 200) * 100);
}

/** Estimates the duration of rows on new servers. A generator starts in about one second. */
function secondsOf({ settings }: Bench, system: SystemName, rows: number): number {
  const warmupSeconds = settings.warmupSeconds + (rows - 1) * laterWarmupSeconds(settings);
  const jitSeconds = system === 'zookeeper' && settings.jitSecondsMax > 0 ? 50 + 20 * rows : 0;
  return STARTING_SECONDS + jitSeconds + warmupSeconds + rows * (settings.seconds + 1);
}

/** A group whose rows run one after another on the same servers. */
export function loadGroup(name: string, rows: readonly LoadRow[]): RowGroup {
  const rowsOf = ({ toolbox }: Bench, system: SystemName): LoadRow[] =>
    rows.filter(({ grpcGo }) => !grpcGo || (system !== 'zookeeper' && toolbox.hasForeignClient));
  return {
    name,
    systems: rows.every(({ grpcGo }) => grpcGo) ? ['zkl', 'etcd'] : SYSTEM_NAMES,
    seconds: (bench, system) => secondsOf(bench, system, rowsOf(bench, system).length),
    measure: (bench, system, record) =>
      withServers(bench, system, async (cluster) => {
        let isWarm = false;
        for (const { id, args, grpcGo, isCold = false, busyLoops = 0 } of rowsOf(bench, system)) {
          await using _loops = startBusyLoops(busyLoops, cluster);
          const launch = grpcGo ? bench.toolbox.foreignLoad : undefined;
          const own = { ...args(system, bench), ...(isCold && { 'warmup-ms': 0 }) };
          record(id, await measureLoad(bench, cluster, own, { launch, isWarm }));
          isWarm ||= !isCold;
        }
      }),
  };
}

/** If the benchmark is killed, its reaper kills these like every other child process. */
function startBusyLoops(count: number, cluster: Cluster): AsyncDisposable {
  const launch = { command: process.execPath, args: ['-e', 'for (;;);'] };
  const loops = Array.from({ length: count }, () => startProcess(launch, join(cluster.logFolder, 'loops.log'), 'log'));
  return { [Symbol.asyncDispose]: async () => void (await Promise.all(loops.map(endProcess))) };
}

export const writes = loadGroup('writes', [
  { id: 'writes-cold', args: () => ({ op: 'set', rate: LIGHT_RATE, connections: 1 }), isCold: true },
  // Single writes come last, because they are too few to warm up a JIT compiler.
  ...[64, 256, 1_024, 1].map((inFlight) => ({ id: `writes-${inFlight}`, args: pipelined('set', inFlight) })),
  { id: 'writes-light', args: () => ({ op: 'set', rate: LIGHT_RATE, connections: 1 }) },
  { id: 'writes-1-busy', args: pipelined('set', 1), busyLoops: 2 },
]);

/** One write at a time, without the other rows of `writes` before it. */
export const single = loadGroup('single', [{ id: 'writes-1-alone', args: pipelined('set', 1) }]);

/** Rows by their name in `--rows`. The chosen ones share their servers, to save warm-up time. */
export const sharedRows: Readonly<Record<string, readonly LoadRow[]>> = {
  clients: [{ id: 'clients-256', args: () => ({ op: 'set', 'in-flight': 256, connections: 256 }) }],
  reads: [
    { id: 'reads-linearizable-256', args: pipelined('get', 256) },
    { id: 'reads-local-256', args: pipelined('get-local', 256) },
  ],
  watches: [
    {
      id: 'watches',
      args: (_, { settings: { watchers } }) => ({ mode: 'watch', watchers, connections: watchers / 100 }),
    },
  ],
  // An open loop. On cold servers, the backlog of its warm-up would extend into the measurement.
  tail: [
    { id: 'tail', args: (system, bench) => ({ op: 'set', rate: tailRate(bench), connections: CONNECTIONS[system] }) },
  ],
  // ZooKeeper skips these. They come last, so that the other rows follow the same load everywhere.
  foreign: [unaryGrpc('set', 64), unaryGrpc('set', 256), unaryGrpc('get', 256)],
};

/** The load of `writes-256`, with mutual TLS for clients and peers and a policy of 1,000 grants. */
export const tls: RowGroup = {
  name: 'tls',
  systems: ['zkl'],
  seconds: (bench, system) => secondsOf(bench, system, 2),
  measure: (bench, system, record) =>
    withServers(
      bench,
      system,
      async (cluster) => {
        const argsOf = (inFlight: number): GeneratorArgs => ({
          ...pipelined('set', inFlight)(system),
          'tls-directory': cluster.logFolder,
        });
        // `writes-256` follows this load too, so both rows find their servers equally warm.
        await measureLoad(bench, cluster, argsOf(64));
        record('writes-256-tls', await measureLoad(bench, cluster, argsOf(256), { isWarm: true }));
      },
      { kind: secureZklServers(bench.toolbox.serverProgram, 1_000) },
    ),
};

/** Write throughput by cluster size. */
export const clusterSizes: RowGroup = {
  name: 'servers',
  seconds: (bench, system) => bench.settings.clusterSizes.length * (secondsOf(bench, system, 1) + 2),
  async measure(bench, system, record) {
    const args = pipelined('set', 256)(system);
    for (const size of bench.settings.clusterSizes)
      record(
        `servers-${size}`,
        await withServers(bench, system, (cluster) => measureLoad(bench, cluster, args), { size }),
      );
  },
};
