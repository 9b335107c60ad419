import { measureLoad, withServers, type Bench } from '../bench.ts';
import type { GeneratorArgs } from '../generators/generator.ts';
import { bestOfPeers } from '../results.ts';
import { productOf } from '../systems/system.ts';
import { secureZklServers } from '../systems/zkl.ts';
import { floor } from './lower-bound.ts';
import type { RowGroup } from './row-group.ts';
import { CONNECTIONS, pipelined, warmRow, type LoadArgs } from './warm-row.ts';

/** The rate of `tail` in a run without peers, in writes per second. */
const TAIL_RATE_ALONE = 5_000;

/** Writes per second of a nearly idle cluster. */
export const LIGHT_RATE = 45;

function lightLoad({ settings }: Bench): GeneratorArgs {
  return { op: 'set', rate: LIGHT_RATE, connections: 1, ms: settings.lightSeconds * 1_000 };
}

function unaryGrpc(op: string, inFlight: number): RowGroup {
  const args: LoadArgs = (system) => ({ system, op, 'in-flight': inFlight, connections: CONNECTIONS.etcd });
  return warmRow(`foreign-${op}-${inFlight}`, args, { grpcGo: true });
}

/** Half of the better peer's throughput in the first round, rounded to hundreds. */
function tailRate({ rounds }: Bench): number {
  const best = bestOfPeers(rounds[0], 'writes-1024', 'rate');
  return best === undefined ? TAIL_RATE_ALONE : Math.max(100, Math.round(best / 200) * 100);
}

/** One run of a load generator, on new servers. */
function newServersRow(name: string, args: LoadArgs): RowGroup {
  return {
    name,
    measure: (bench, system, record) =>
      withServers(bench, system, async (cluster) => {
        record(name, await measureLoad(bench, cluster, args(productOf(system), bench)));
      }),
  };
}

/** One write at a time, without the other rows of `writes` before it. */
export const single = newServersRow('writes-1-alone', pipelined('set', 1));

/** The first row of `writes`, which a change to the start of a server affects most. */
export const cold = newServersRow('writes-cold', (_, bench) => ({ ...lightLoad(bench), 'warmup-ms': 0 }));

/** The rows of `writes` and `foreign` that can also be chosen alone. */
export const oneWrite = warmRow('writes-1', pipelined('set', 1));
export const grpcReads = unaryGrpc('get', 256);

/** Rows by their name in `--rows`. */
export const loadRows: Readonly<Record<string, readonly RowGroup[]>> = {
  writes: [
    cold,
    ...[64, 256, 1_024].map((inFlight) => warmRow(`writes-${inFlight}`, pipelined('set', inFlight))),
    // Single writes come last, because they are too few to warm up a JIT compiler.
    oneWrite,
    floor,
    warmRow('writes-light', (_, bench) => lightLoad(bench)),
    warmRow('writes-1-busy', pipelined('set', 1), { busyLoops: 2 }),
  ],
  clients: [warmRow('clients-256', () => ({ op: 'set', 'in-flight': 256, connections: 256 }))],
  reads: [
    warmRow('reads-linearizable-256', pipelined('get', 256)),
    warmRow('reads-local-256', pipelined('get-local', 256)),
  ],
  watches: [
    warmRow('watches', (_, { settings: { watchers } }) => ({ mode: 'watch', watchers, connections: watchers / 100 })),
  ],
  tail: [
    warmRow('tail', (product, bench) => ({ op: 'set', rate: tailRate(bench), connections: CONNECTIONS[product] })),
  ],
  foreign: [unaryGrpc('set', 64), unaryGrpc('set', 256), grpcReads],
};

/** The load of `writes-256`, with mutual TLS for clients and peers and a policy of 1,000 grants. */
export const tls: RowGroup = {
  name: 'writes-256-tls',
  systems: ['zkl', 'earlier'],
  measure: (bench, system, record) =>
    withServers(
      bench,
      system,
      async (cluster) => {
        const argsOf = (inFlight: number): GeneratorArgs => ({
          ...pipelined('set', inFlight)('zkl'),
          'tls-directory': cluster.logFolder,
        });
        // The servers of `writes-256` are warmed up by this load too.
        await measureLoad(bench, cluster, argsOf(64));
        record('writes-256-tls', await measureLoad(bench, cluster, argsOf(256), { isWarm: true }));
      },
      { kind: { ...secureZklServers(bench.toolbox.programs(system).server, 1_000), system } },
    ),
};

/** Write throughput by cluster size. */
export const clusterSizes: RowGroup = {
  name: 'servers',
  async measure(bench, system, record) {
    const args = pipelined('set', 256)(productOf(system));
    for (const size of bench.settings.clusterSizes)
      record(
        `servers-${size}`,
        await withServers(bench, system, (cluster) => measureLoad(bench, cluster, args), { size }),
      );
  },
};
