import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Generator } from './compare/generators/generator.js';
import { buildGrpcLoad, etcdVersion, findEtcd, type PeerOptions } from './compare/peers/find-peers.js';
import { formatNumber } from './compare/report/tables.js';
import { Cluster } from './compare/systems/cluster.js';
import { etcdServers } from './compare/systems/etcd.js';
import type { Launch, ServerKind } from './compare/systems/system.js';
import type { Usage } from './compare/systems/usage.js';
import { buildZklPrograms } from './compare/systems/zkl-programs.js';
import { zklServers } from './compare/systems/zkl.js';
import { Cleanup } from './locks/cleanup.js';

const SERVERS = 3;
const KEYS = 300;
const DAY_MS = 86_400_000;

/** What a server costs that has little to do. The clusters run side by side. */
export async function benchIdle(
  options: PeerOptions & { readonly seconds: number },
  print: (line: string) => void,
): Promise<void> {
  const [etcd, load] = [options.etcd ?? (await findEtcd(options.install, print)), await buildGrpcLoad(print)];
  if (etcd === undefined || load === undefined) throw new Error('This benchmark needs etcd, Go and grpc-go');
  print(`etcd ${etcdVersion(etcd)}; means of ${SERVERS} servers`);
  await using cleanup = new Cleanup();
  const kinds = [zklServers((await buildZklPrograms(cleanup)).server), etcdServers(etcd)];
  const rows = await Promise.all(kinds.map((kind) => measure(kind, load, options.seconds * 1_000)));
  print('| system | load | resident memory (MB) | CPU (% of a core) | disk writes (MB a day) |');
  for (const cells of rows.flat()) print(`| ${cells.join(' | ')} |`);
}

async function measure(kind: ServerKind, load: Launch, ms: number): Promise<string[][]> {
  await using cluster = await Cluster.start(kind, SERVERS);
  const { system } = kind;
  const [endpoints = ''] = await cluster.endpoints();
  const writes = { system, endpoints, op: 'set', keys: KEYS };
  const logFile = join(cluster.logFolder, 'generator.log');
  await using filler = Generator.start(load, { ...writes, mode: 'fill', count: KEYS }, logFile);
  await filler.next('end');
  // V8 compiles the code of heartbeats and timers during the first minutes.
  await sleep(2 * ms);
  const idle = await observe(cluster, ms);
  await using writer = Generator.start(load, { ...writes, mode: 'load', rate: 1, ms }, logFile);
  await writer.next('start');
  return [
    [system, 'none', ...idle],
    [system, 'a write a second', ...(await observe(cluster, ms))],
  ];
}

async function observe(cluster: Cluster, ms: number): Promise<string[]> {
  const before = await cluster.usage();
  await sleep(ms);
  const after = await cluster.usage();
  const mean = (all: Map<number, Usage>, name: keyof Usage): number =>
    [...all.values()].reduce((sum, usage) => sum + usage[name], 0) / all.size;
  const perMs = (name: keyof Usage): number => (mean(after, name) - mean(before, name)) / ms;
  return [mean(after, 'residentBytes') / 1e6, 100 * perMs('cpuMs'), (DAY_MS * perMs('writtenBytes')) / 1e6].map(
    formatNumber,
  );
}
