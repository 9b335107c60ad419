import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { SERVER_NODE_FLAGS } from '@zkl/server/internal/launch';
import { numberOf } from './compare/bench.js';
import { Generator } from './compare/generators/generator.js';
import { buildGrpcLoad } from './compare/peers/find-peers.js';
import { CONNECTIONS } from './compare/rows/warm-row.js';
import { Cluster } from './compare/systems/cluster.js';
import type { Launch } from './compare/systems/system.js';
import { usageOf } from './compare/systems/usage.js';
import { buildZklPrograms } from './compare/systems/zkl-programs.js';
import { zklServers } from './compare/systems/zkl.js';
import { inTurns, medianRatio } from './in-turns.js';
import { median } from './latencies.js';
import { Cleanup } from './locks/cleanup.js';

interface GrpcOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly beside?: string;
}

/** The process that answers the calls. */
interface Target {
  readonly name: string;
  readonly endpoint: string;
  readonly pid: number | undefined;
  readonly logFile: string;
}

const READS = { mode: 'load', system: 'zkl', op: 'get', 'in-flight': 256, connections: CONNECTIONS.etcd };

/** How much of the cost of a linearizable read by gRPC is zkl's, and how much that of Node.js. */
export async function benchGrpc(options: GrpcOptions, print: (line: string) => void): Promise<void> {
  const load = await buildGrpcLoad(print);
  if (load === undefined) throw new Error('This benchmark needs Go and grpc-go');
  await using cleanup = new Cleanup();
  const leader = await startLeader(cleanup);
  const targets = [await startFloor(cleanup, leader.logFile), leader];
  if (options.beside !== undefined) targets.push(await startLeader(cleanup, options.beside));
  for (const target of targets) await measure(load, target, options.warmupSeconds);
  const turns = await inTurns(targets, options.rounds, (target) => measure(load, target, options.seconds));
  const costsUs = turns.map((own) => own.map(({ cpuUs }) => cpuUs));
  print('| server | reads/s | CPU time per read, µs | ÷ node:http2 |');
  for (const [at, { name }] of targets.entries()) {
    const rate = Math.round(median(turns[at]!.map((turn) => turn.rate)));
    const ratio = medianRatio(costsUs[at]!, costsUs[0]!);
    print(`| ${name} | ${rate} | ${median(costsUs[at]!).toFixed(1)} | ${ratio.toFixed(2)} |`);
  }
}

async function startLeader(cleanup: Cleanup, commit?: string): Promise<Target> {
  const { server } = await buildZklPrograms(cleanup, commit);
  const cluster = await Cluster.start(zklServers(server), 3);
  cleanup.defer(() => cluster[Symbol.asyncDispose]());
  const [endpoint = ''] = await cluster.endpoints();
  const pid = cluster.pidOf(await cluster.leader());
  return { name: commit ?? 'zkl', endpoint, pid, logFile: join(cluster.logFolder, 'generator.log') };
}

async function startFloor(cleanup: Cleanup, logFile: string): Promise<Target> {
  const program = fileURLToPath(await freshProgram('benchmarks/src/bin/grpc-floor.ts'));
  const server = Generator.start({ command: process.execPath, args: [...SERVER_NODE_FLAGS, program] }, {}, logFile);
  cleanup.defer(() => server[Symbol.asyncDispose]());
  const { port } = await server.next('listening');
  return { name: 'node:http2', endpoint: `127.0.0.1:${port}`, pid: server.pid, logFile };
}

async function measure(load: Launch, target: Target, seconds: number): Promise<{ rate: number; cpuUs: number }> {
  const args = { ...READS, endpoints: target.endpoint, 'warmup-ms': 200, ms: seconds * 1_000 };
  await using generator = Generator.start(load, args, target.logFile);
  await generator.next('start');
  const before = await usageOf(target.pid);
  const end = await generator.next('end');
  const after = await usageOf(target.pid);
  if (numberOf(end, 'errors') > 0) throw new Error(`${end['errors']} reads from ${target.name} have failed`);
  const reads = numberOf(end, 'ops');
  return { rate: reads / seconds, cpuUs: (1_000 * (after.cpuMs - before.cpuMs)) / reads };
}
