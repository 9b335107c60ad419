import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Generator } from './compare/generators/generator.ts';
import { findPeers, type PeerOptions } from './compare/peers/find-peers.ts';
import { formatNumber } from './compare/report/tables.ts';
import { Cluster } from './compare/systems/cluster.ts';
import type { Usage } from './compare/systems/usage.ts';
import { Toolbox } from './compare/toolbox.ts';
import { Cleanup } from './cleanup.ts';

const SERVERS = 3;
const KEYS = 300;
const DAY_MS = 86_400_000;
const SECTOR_BYTES = 512;

/** What a server costs that has little to do. The clusters are measured in turns. */
export async function benchIdle(
  options: PeerOptions & { readonly seconds: number },
  print: (line: string) => void,
): Promise<void> {
  const peers = await findPeers(print, options);
  await using toolbox = await Toolbox.build(peers);
  print(`etcd ${peers.etcd?.version ?? 'missing'}, ZooKeeper ${peers.zookeeper?.version ?? 'missing'}`);
  const ms = options.seconds * 1_000;
  await using cleanup = new Cleanup();
  const systems = [];
  for (const system of toolbox.systems) {
    const load = toolbox.load(system);
    const cluster = await Cluster.start(toolbox.servers(system), SERVERS);
    cleanup.defer(() => cluster[Symbol.asyncDispose]());
    const [endpoints = ''] = await cluster.endpoints();
    const writes = { system, endpoints, op: 'set', keys: KEYS };
    const logFile = join(cluster.logFolder, 'generator.log');
    await using filler = Generator.start(load, { ...writes, mode: 'fill', count: KEYS }, logFile);
    await filler.next('end');
    systems.push({ cluster, load, writes, logFile });
  }
  // V8 compiles the code of heartbeats and timers during the first minutes.
  await sleep(3 * ms);
  print('| system | load | resident memory (MB) | CPU (% of a core) | disk writes (MB a day) | CPU of all servers |');
  for (const { cluster, load, writes, logFile } of systems) {
    print(`| ${writes.system} | none | ${await observe(cluster, ms)} |`);
    // ZooKeeper's generator first warms up under full load, which would change the servers' memory.
    if (writes.system === 'zookeeper') continue;
    await using writer = Generator.start(load, { ...writes, mode: 'load', rate: 1, ms }, logFile);
    await writer.next('start');
    print(`| ${writes.system} | a write a second | ${await observe(cluster, ms)} |`);
  }
}

async function observe(cluster: Cluster, ms: number): Promise<string> {
  const writtenBefore = writtenBytes(cluster.logFolder);
  const before = await cluster.usage();
  await sleep(ms);
  const after = await cluster.usage();
  const written = writtenBytes(cluster.logFolder) - writtenBefore;
  const sum = (all: Map<number, Usage>, name: keyof Usage): number =>
    [...all.values()].reduce((total, usage) => total + usage[name], 0);
  const cpuPercent = (100 * (sum(after, 'cpuMs') - sum(before, 'cpuMs'))) / ms;
  const totals = [sum(after, 'residentBytes') / 1e6, cpuPercent, (DAY_MS * written) / ms / 1e6];
  return [...totals.map((total) => total / SERVERS), cpuPercent].map((value) => formatNumber(value)).join(' | ');
}

/**
 * All bytes written to the block device of a directory. A process's own `write_bytes` would count a
 * whole folio of the page cache, which can have 256 KiB, for each changed block.
 */
function writtenBytes(directory: string): number {
  execFileSync('sync', ['--file-system', directory]);
  const device = execFileSync('stat', ['--format=%Hd:%Ld', directory], { encoding: 'utf8' }).trim();
  const fields = readFileSync(`/sys/dev/block/${device}/stat`, 'utf8').trim().split(/\s+/);
  return Number(fields[6]) * SECTOR_BYTES;
}
