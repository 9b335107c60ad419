import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import nodeTls, { type EphemeralKeyInfo } from 'node:tls';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { serverCpuMs, withCluster } from './bench-cluster.ts';
import { usageOf } from './compare/systems/usage.ts';
import { inAlternatingRounds, medianRatio } from './alternating-rounds.ts';
import { builtSdk } from './locks/built-sdk.ts';
import { Cleanup } from './cleanup.ts';
import type { Sdk } from './release-sdk.ts';
import { policyWith } from './benchmark-policy.ts';
import { WriteLoad } from './write-load.ts';

/** Options of `bench tls`. */
export interface BenchTlsOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly clients: number;
  readonly kills: number;
  readonly only?: 'idle' | 'writes' | 'failover' | undefined;
  /** The size of the policy in the cluster with TLS. Default: no policy. */
  readonly grants?: number | undefined;
  /** The key exchange that the clients offer. Default: that of the host's OpenSSL configuration. */
  readonly ecdhCurve?: string | undefined;
}

type Settings = BenchTlsOptions & Pick<Sdk, 'createClient'>;

/** The cluster in clear text, and the one with TLS. */
type Pair<T> = readonly [T, T];

interface Failover {
  readonly elapsedMs: number;
  /** The CPU time of the clients and the surviving servers. */
  readonly cpuMs: number;
}

const WARM_UP_SECONDS = 8;

/**
 * What TLS costs: two clusters of three servers take turns. One speaks clear text; the other has
 * TLS between its servers and with its clients, which show a certificate.
 */
export async function benchTls(options: BenchTlsOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  if (options.ecdhCurve !== undefined) nodeTls.DEFAULT_ECDH_CURVE = options.ecdhCurve;
  const policy = options.grants === undefined ? undefined : policyWith(options.grants);
  const settings = { ...options, createClient: (await builtSdk(cleanup)).createClient };
  const measures = (part: BenchTlsOptions['only']): boolean => (options.only ?? part) === part;
  const row = (what: string, digits: number, figures: readonly number[][]): void => {
    const cells = figures.map((values) => summaryOf(values, digits).padStart(28));
    print(what.padEnd(48) + cells.join('') + medianRatio(figures[1]!, figures[0]!).toFixed(2).padStart(8));
  };
  await withCluster({ servers: 3 }, (clear) =>
    withCluster({ servers: 3, tls: true, policy }, async (secure) => {
      const clusters = [clear, secure] as const;
      print(`key exchange: ${await keyExchangeOf(secure)}; policy: ${policy ? `${options.grants} grants` : 'none'}`);
      print(`${'median (least to most)'.padEnd(48)}${'clear text'.padStart(28)}${'TLS'.padStart(28)}   ratio`);
      // First: a server that has worked has memory to spare, and would not grow.
      if (measures('idle')) {
        const sizes = await inAlternatingRounds(clusters, 3, (one, round) => idleKb(one, round + 1, settings));
        row('an idle connection, KB in the server', 0, sizes);
      }
      if (measures('writes')) {
        row('writes/s, 256 in flight', 0, await writes(clusters, 256, settings));
        row('one write at a time, p50 in ms', 3, await writes(clusters, 1, settings));
      }
      if (!measures('failover')) return;
      const runs = await inAlternatingRounds(clusters, options.kills, (one) => failOver(one, settings));
      const figure = (name: keyof Failover): number[][] => runs.map((own) => own.map((run) => run[name]));
      row(`leader killed to ${options.clients} clients written, ms`, 0, figure('elapsedMs'));
      row('  CPU time of clients and servers, ms', 0, figure('cpuMs'));
    }),
  );
}

/** The group that a handshake negotiates. With P-384 it costs twice as much as with X25519. */
async function keyExchangeOf(cluster: ProcessCluster): Promise<string> {
  const { hostname: host, port } = new URL(`https://${cluster.member(1).address}`);
  const socket = nodeTls.connect({ host, port: Number(port), ca: cluster.tls && readFileSync(cluster.tls.caFile) });
  await once(socket, 'secureConnect');
  const { name = 'unknown' } = socket.getEphemeralKeyInfo() as Partial<EphemeralKeyInfo>;
  socket.destroy();
  return name;
}

async function writes(clusters: Pair<ProcessCluster>, inFlight: number, settings: Settings): Promise<number[][]> {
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
  await inAlternatingRounds([clear, secure], WARM_UP_SECONDS, (load) => load.run(1_000));
  return await inAlternatingRounds([clear, secure], settings.rounds, turn);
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
    await Promise.all(clients.slice(at, at + 50).map((client) => client.exists('/bench')));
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

async function failOver(cluster: ProcessCluster, settings: Settings): Promise<Failover> {
  await using cleanup = new Cleanup();
  const { id } = await cluster.leader();
  const clients = await connectMany(cleanup, cluster, cluster.endpoints, settings);
  const usedCpuMs = async (): Promise<number> => {
    const { user, system } = process.cpuUsage();
    const survivors = [...(await serverCpuMs(cluster))].filter(([serverId]) => serverId !== id);
    return survivors.reduce((sum, [, ms]) => sum + ms, (user + system) / 1_000);
  };
  const writeAll = (): Promise<unknown> => Promise.all(clients.map((client) => client.set('/bench', 'x')));
  await clients[0]?.create('/bench', null, { ifAbsent: true });
  await writeAll();
  const cpuBeforeMs = await usedCpuMs();
  const killedAtMs = performance.now();
  await cluster.kill(id);
  await writeAll();
  const elapsedMs = performance.now() - killedAtMs;
  const cpuMs = (await usedCpuMs()) - cpuBeforeMs;
  await cluster.restart(id);
  return { elapsedMs, cpuMs };
}

function summaryOf(values: readonly number[], digits: number): string {
  const sorted = [...values].sort((a, b) => a - b).map((value) => value.toFixed(digits));
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}
