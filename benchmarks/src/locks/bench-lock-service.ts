import { join } from 'node:path';
import { buildProgram } from '../../../tests/build/build-program.ts';
import { Generator, type GeneratorArgs } from '../compare/generators/generator.ts';
import { buildGrpcLoad, findEtcd } from '../compare/peers/find-peers.ts';
import { Cluster } from '../compare/systems/cluster.ts';
import { etcdServers } from '../compare/systems/etcd.ts';
import type { ServerKind } from '../compare/systems/system.ts';
import { zklServers } from '../compare/systems/zkl.ts';
import { inAlternatingRounds, medianRatio } from '../alternating-rounds.ts';
import { median } from '../latencies.ts';
import { Cleanup } from '../cleanup.ts';

interface LockServiceOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly install: boolean;
}

const ROWS = {
  '1 caller': { callers: 1, locks: 1 },
  '16 callers, a lock each': { callers: 16, locks: 16 },
  '16 callers, one lock': { callers: 16, locks: 1 },
};

/** Locks a second from grpc-go, on the leaders of three zkl servers and of three etcd servers. */
export async function benchLockService(options: LockServiceOptions, print: (line: string) => void): Promise<void> {
  const [etcdProgram, load] = [await findEtcd(options.install, print), await buildGrpcLoad(options.install, print)];
  await using cleanup = new Cleanup();
  const server = await buildProgram('@zkl/server', 'zkl-server');
  cleanup.defer(() => server.remove());
  const start = async (kind: ServerKind): Promise<Generator> => {
    const cluster = await Cluster.start(kind, 3);
    cleanup.defer(() => cluster[Symbol.asyncDispose]());
    const args = { mode: 'locks', system: kind.system, endpoints: (await cluster.endpoints())[0]! };
    const generator = Generator.start(load, args, join(cluster.logFolder, 'load.log'));
    cleanup.defer(() => generator[Symbol.asyncDispose]());
    return generator;
  };
  const [zkl, etcd] = [await start(zklServers(server.program)), await start(etcdServers(etcdProgram))];
  const sides = [
    [zkl, 'new'],
    [etcd, 'new'],
    [etcd, 'kept'],
  ] as const;
  for (const row of Object.values(ROWS).toReversed()) {
    await rateOf(zkl, row, options.warmupSeconds);
    await rateOf(etcd, row, options.seconds);
  }
  print('| locks a second | zkl | etcd, a lease for each lock | ratio | etcd, a lease for each caller | ratio |');
  for (const [name, row] of Object.entries(ROWS)) {
    const [own = [], ...others] = await inAlternatingRounds(sides, options.rounds, ([generator, lease]) =>
      rateOf(generator, { ...row, lease }, options.seconds),
    );
    const cells = others.flatMap((rates) => [median(rates).toFixed(0), medianRatio(own, rates).toFixed(2)]);
    print(`| ${[name, median(own).toFixed(0), ...cells].join(' | ')} |`);
  }
}

async function rateOf(generator: Generator, args: GeneratorArgs, seconds: number): Promise<number> {
  generator.send({ ...args, ms: Math.ceil(seconds * 1_000) });
  const round = await generator.next('round');
  return Number(round['count']) / Number(round['seconds']);
}
