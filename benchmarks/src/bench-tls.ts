import { setTimeout as delay } from 'node:timers/promises';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { withCluster } from './bench-cluster.js';
import { usageOf } from './compare/systems/usage.js';
import { builtSdk } from './locks/built-sdk.js';
import { Cleanup } from './locks/cleanup.js';
import type { Sdk } from './locks/zkl.js';
import { WriteLoad } from './write-load.js';

/** Options of `bench tls`. */
export interface BenchTlsOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly clients: number;
  readonly kills: number;
}

type Settings = BenchTlsOptions & Pick<Sdk, 'createClient'>;

/** The cluster in clear text, and the one with TLS. */
type Pair<T> = readonly [T, T];

const WARM_UP_TURNS = 4;

/**
 * What TLS costs: two clusters of three servers take turns. One speaks clear text; the other has
 * TLS between its servers and with its clients, which show a certificate.
 */
export async function benchTls(options: BenchTlsOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const settings = { ...options, createClient: (await builtSdk(cleanup)).createClient };
  const row = (what: string, digits: number, figures: Pair<number[]>): void =>
    print(what.padEnd(48) + figures.map((values) => summaryOf(values, digits).padStart(28)).join(''));
  await withCluster({ servers: 3 }, (clear) =>
    withCluster({ servers: 3, tls: true }, async (secure) => {
      const clusters = [clear, secure] as const;
      print(`${'median (least to most)'.padEnd(48)}${'clear text'.padStart(28)}${'TLS'.padStart(28)}`);
      // First: a server that has worked has memory to spare, and would not grow.
      row(
        'an idle connection, KB in the server',
        0,
        await inTurns(clusters, 3, (one, round) => idleKb(one, round + 1, settings)),
      );
      row('writes/s, 256 in flight', 0, await writes(clusters, 256, settings));
      row('one write at a time, p50 in ms', 3, await writes(clusters, 1, settings));
      const failovers = await inTurns(clusters, options.kills, (one) => failoverMs(one, settings));
      row(`leader killed to ${options.clients} clients written, ms`, 0, failovers);
    }),
  );
}

/** Who begins changes with each round. */
async function inTurns<T>(
  sides: Pair<T>,
  rounds: number,
  turn: (side: T, round: number) => Promise<number>,
): Promise<Pair<number[]>> {
  const figures: Pair<number[]> = [[], []];
  for (let round = 0; round < rounds; round++)
    for (const at of round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const))
      figures[at].push(await turn(sides[at], round));
  return figures;
}

async function writes(clusters: Pair<ProcessCluster>, inFlight: number, settings: Settings): Promise<Pair<number[]>> {
  const start = ({ endpoints, tls }: ProcessCluster): Promise<WriteLoad> => {
    const makeClient = () => settings.createClient({ endpoints, tls });
    return WriteLoad.start({ endpoints, makeClient, clients: 1, inFlight, valueBytes: 256, znodes: 1_000 });
  };
  await using clear = await start(clusters[0]);
  await using secure = await start(clusters[1]);
  const turn = async (load: WriteLoad): Promise<number> => {
    const { latencies, elapsedMs } = await load.run(settings.seconds * 1_000);
    return inFlight === 1 ? (latencies.percentiles(0.5)[0] ?? Number.NaN) : (latencies.count / elapsedMs) * 1_000;
  };
  await inTurns([clear, secure], WARM_UP_TURNS, turn);
  return await inTurns([clear, secure], settings.rounds, turn);
}

/** Clients that have made a call, fifty at a time. */
async function connectMany(
  cleanup: Cleanup,
  { tls }: ProcessCluster,
  endpoints: readonly string[],
  settings: Settings,
) {
  const options = { endpoints, tls, discover: endpoints.length > 1, timeoutMs: 60_000 };
  const clients = Array.from({ length: settings.clients }, () => settings.createClient(options));
  cleanup.defer(() => Promise.all(clients.map((client) => client.close())));
  for (let at = 0; at < clients.length; at += 50)
    await Promise.all(clients.slice(at, at + 50).map((client) => client.get('/')));
  return clients;
}

/** The growth by a second crowd of clients: the first one also pays for code and a larger heap. */
async function idleKb(cluster: ProcessCluster, id: number, settings: Settings): Promise<number> {
  await using cleanup = new Cleanup();
  const { address, pid } = cluster.member(id);
  const bytesWithMore = async (): Promise<number> => {
    await connectMany(cleanup, cluster, [address], settings);
    await delay(500);
    return (await usageOf(pid)).residentBytes;
  };
  const before = await bytesWithMore();
  return ((await bytesWithMore()) - before) / settings.clients / 1_000;
}

async function failoverMs(cluster: ProcessCluster, settings: Settings): Promise<number> {
  await using cleanup = new Cleanup();
  const { id, address } = await cluster.leader();
  // The leader first, so that clients have no connection to the next one yet.
  const clients = await connectMany(cleanup, cluster, [...new Set([address, ...cluster.endpoints])], settings);
  const writeAll = (): Promise<unknown> => Promise.all(clients.map((client) => client.set('/bench', 'x')));
  await writeAll();
  const killedAtMs = performance.now();
  await cluster.kill(id);
  await writeAll();
  const elapsedMs = performance.now() - killedAtMs;
  await cluster.restart(id);
  return elapsedMs;
}

function summaryOf(values: readonly number[], digits: number): string {
  const sorted = [...values].sort((a, b) => a - b).map((value) => value.toFixed(digits));
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}
