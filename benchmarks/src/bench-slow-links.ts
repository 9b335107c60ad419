import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { buildProgram } from '../../tests/build/build-program.ts';
import { LinkProxy } from '../../tests/robustness/network/link-proxy.ts';
import { Path } from '../../tests/robustness/network/path.ts';
import { Random } from '../../tests/robustness/workload/random.ts';
import { findEtcd } from './compare/peers/find-peers.ts';
import { Cluster } from './compare/systems/cluster.ts';
import { etcdServers } from './compare/systems/etcd.ts';
import type { Place, ServerKind } from './compare/systems/system.ts';
import { zklServers } from './compare/systems/zkl.ts';
import { median } from './latencies.ts';
import { Cleanup } from './cleanup.ts';

interface LinksOptions {
  readonly roundTripsMs: readonly number[];
  readonly mbit: number;
  readonly rounds: number;
  readonly install: boolean;
}

/** A client that is next to one server, and has a session or a lease. */
interface Caller {
  write(): Promise<unknown>;
  /** Acquires a free lock, and returns the function that releases it. */
  lock(): Promise<() => Promise<unknown>>;
}

const SERVERS = 3;

/** The latency of a write and of a lock in round trips, with slow links between the servers. */
export async function benchLinks(options: LinksOptions, print: (line: string) => void): Promise<void> {
  const etcd = await findEtcd(options.install, print);
  await using outer = new Cleanup();
  const server = await buildProgram('@zkl/server', 'zkl-server');
  outer.defer(() => server.remove());
  print('| system | round trip | client at | write | lock |');
  for (const kind of [zklServers(server.program), etcdServers(etcd)]) {
    await using cleanup = new Cleanup();
    const paths = Array.from({ length: 2 * SERVERS }, () => new Path(new Random(1)));
    const cluster = await Cluster.start(await behindProxies(kind, paths, cleanup), SERVERS);
    cleanup.defer(() => cluster[Symbol.asyncDispose]());
    for (const roundTripMs of options.roundTripsMs) {
      for (const path of paths) path.set({ delayMs: roundTripMs / 2, mbitPerSecond: options.mbit });
      const [leader = '', follower = ''] = await cluster.endpoints();
      for (const [role, endpoint] of Object.entries({ leader, follower })) {
        const caller = await (kind.system === 'zkl' ? zklCaller(endpoint, cleanup) : etcdCaller(endpoint));
        const cells = (await measure(caller, options.rounds)).map((ms) => (ms / roundTripMs).toFixed(2));
        print(`| ${[kind.system, `${roundTripMs} ms`, role, ...cells].join(' | ')} |`);
      }
    }
  }
}

/** Makes each server advertise a proxy of its last port, which is the one for peers. */
async function behindProxies(kind: ServerKind, paths: readonly Path[], cleanup: Cleanup): Promise<ServerKind> {
  const proxies = await Promise.all(
    Array.from({ length: SERVERS }, (_, at) => LinkProxy.open(paths[2 * at]!, paths[2 * at + 1]!)),
  );
  for (const proxy of proxies) cleanup.defer(() => proxy.close());
  const proxied = (place: Place): Place => ({ ...place, ports: place.ports.with(-1, proxies[place.id - 1]!.port) });
  return {
    ...kind,
    async prepare(place, all) {
      for (const { id, ports } of all) proxies[id - 1]!.target = ports.at(-1)!;
      const port = String(place.ports.at(-1));
      const listen = kind.system === 'zkl' ? ['--port', port] : [`--listen-peer-urls=http://127.0.0.1:${port}`];
      const launch = await kind.prepare(proxied(place), all.map(proxied));
      return { ...launch, args: [...launch.args.filter((arg) => !arg.startsWith('--listen-peer-urls')), ...listen] };
    },
  };
}

/** The median times of a write and of an acquisition, in milliseconds. */
async function measure(caller: Caller, rounds: number): Promise<number[]> {
  const writesMs: number[] = [];
  const locksMs: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const startMs = performance.now();
    await caller.write();
    const writtenMs = performance.now();
    const release = await caller.lock();
    locksMs.push(performance.now() - writtenMs);
    writesMs.push(writtenMs - startMs);
    await release();
  }
  return [median(writesMs), median(locksMs)];
}

async function zklCaller(endpoint: string, cleanup: Cleanup): Promise<Caller> {
  const client = createClient({ endpoints: [endpoint], discover: false });
  cleanup.defer(() => client.close());
  const lock = new Lock(await client.session(), '/lock');
  return {
    write: () => client.put('/key', 'value'),
    async lock() {
      const held = await lock.acquire();
      return () => held.release();
    },
  };
}

async function etcdCaller(endpoint: string): Promise<Caller> {
  async function call(method: string, request: object): Promise<Record<string, unknown>> {
    const response = await fetch(`http://${endpoint}/v3/${method}`, { method: 'POST', body: JSON.stringify(request) });
    if (!response.ok) throw new Error(`etcd has refused ${method}: ${await response.text()}`);
    return (await response.json()) as Record<string, unknown>;
  }
  const { ID: lease } = await call('lease/grant', { TTL: 3_600 });
  return {
    write: () => call('kv/put', { key: btoa('key'), value: btoa('value') }),
    async lock() {
      const { key } = await call('lock/lock', { name: btoa('lock'), lease });
      return () => call('lock/unlock', { key });
    },
  };
}
