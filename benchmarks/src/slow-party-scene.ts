/** Three servers under large writes, with some slow links, as healthy clients see them. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, NodeClientOptions } from '@zkl/client-sdk';
import { startTrialCluster } from '../../tests/robustness/faults/trial-cluster.ts';
import { LinkProxy } from '../../tests/robustness/network/link-proxy.ts';
import { Path } from '../../tests/robustness/network/path.ts';
import { Random } from '../../tests/robustness/workload/random.ts';
import { until } from '../../tests/support/until.ts';
import { Cleanup } from './cleanup.ts';
import type { Sdk } from './release-sdk.ts';

export interface Release {
  readonly name: string;
  readonly sdk: Sdk;
  readonly serverProgram: string;
}

const ROLES = ['leader', 'follower', 'other follower'] as const;
type Role = (typeof ROLES)[number];

export interface Scene {
  /** Clients that repeat a large write. They are spread over the servers. */
  readonly writers: number;
  /** The bandwidth of a client that mirrors those writes, and is the first to wait for the lock. */
  readonly clientMbit?: number;
  /** The bandwidth between two servers, by their roles at the start. */
  readonly linkMbit?: (from: Role, to: Role) => number | undefined;
  /** The links between the servers break briefly when the measurement starts. */
  readonly hasBreak?: boolean;
}

/** A call that has failed or timed out takes `Infinity`. */
export interface Observation {
  readonly writesMs: readonly number[];
  /** From the call that releases a lock until a healthy waiter has it. */
  readonly handoverMs: number;
  readonly lostLocks: number;
  readonly elections: number;
}

const LARGE = new Uint8Array(800_000);
const WRITER_PAUSE_MS = 3_000;
/** Leaves the cluster time to react to the slow links. */
const SETTLE_MS = 15_000;
const MEASURE_MS = 15_000;
const TIMEOUT_MS = 30_000;

export async function runScene({ sdk, serverProgram }: Release, scene: Scene): Promise<Observation> {
  await using cleanup = new Cleanup();
  const trial = await startTrialCluster({ size: 3, network: { seed: 1 }, serverProgram });
  cleanup.defer(() => trial.end({ keep: false }));
  const network = trial.network!;
  const { endpoints, dial, ids } = network;
  const clients: Client[] = [];
  const open = (options?: Partial<NodeClientOptions>): Client => {
    clients.push(sdk.createClient({ endpoints, connect: dial, timeoutMs: TIMEOUT_MS, drainTimeoutMs: 0, ...options }));
    return clients.at(-1)!;
  };
  cleanup.defer(() => Promise.allSettled(clients.map((client) => client.close())));
  const lock = async (path: string, client = open()) => {
    const session = await client.session();
    // A client stays open for a lock that is still held.
    cleanup.defer(() => session.close({ timeoutMs: 1_000 }));
    return new sdk.Lock(session, path).acquire();
  };

  const healthy = open();
  const epoch = async (): Promise<number> => Number((await healthy.put('/large', '')).zxid >> 32n);
  const firstEpoch = await epoch();
  const leader = (await trial.cluster.leader()).id;
  const holdings = await Promise.all(ids.map((id) => lock(`/held-${id}`)));
  const gate = await lock('/lock');
  if (scene.clientMbit !== undefined) {
    const port = await openThinLink(cleanup, endpoints[leader - 1]!, scene.clientMbit);
    const slow = open({
      endpoints: [endpoints[leader - 1]!],
      discover: false,
      connect: ({ host }) => connect({ host, port, noDelay: true }),
    });
    await slow.mirror('/large');
    lock('/lock', slow)
      .then((held) => held.release())
      .catch(() => undefined);
    await until(async () => (await healthy.exists('/lock'))?.numChildren === 2);
  }
  // Like an application, the waiter tries again if it loses its session.
  const waiter = open();
  const next = lock('/lock', waiter).catch(() => lock('/lock', waiter));
  next.catch(() => undefined);

  const roleOf = (id: number): Role => ROLES.at(id - leader)!;
  const links = ids.flatMap((from) => ids.filter((to) => to !== from).map((to) => [from, to] as const));
  for (const [from, to] of links) {
    const mbitPerSecond = scene.linkMbit?.(roleOf(from), roleOf(to));
    if (mbitPerSecond !== undefined) network.oneWay(from, to, { mbitPerSecond });
  }
  const endMs = performance.now() + SETTLE_MS + MEASURE_MS;
  for (let index = 0; index < scene.writers; index++) {
    const writer = open({ endpoints: [endpoints[index % ids.length]!], discover: false });
    void repeat(() => writer.put('/large', LARGE), WRITER_PAUSE_MS, endMs);
  }
  await sleep(SETTLE_MS);
  if (scene.hasBreak) {
    await repeat(async () => links.map(([from, to]) => network.cut(from, to)), 2, performance.now() + 300);
  }
  gate.release().catch(() => undefined);
  const [handoverMs, writesMs] = await Promise.all([timeOf(next), repeat(() => healthy.put('/small', ''), 500, endMs)]);
  const lostLocks = holdings.filter(({ signal }) => signal.aborted).length;
  network.heal();
  return { writesMs, handoverMs, lostLocks, elections: (await epoch()) - firstEpoch };
}

/** Returns the port of a proxy. */
async function openThinLink(cleanup: Cleanup, endpoint: string, mbitPerSecond: number): Promise<number> {
  const paths = [new Path(new Random(1)), new Path(new Random(2))] as const;
  for (const path of paths) path.set({ mbitPerSecond });
  const proxy = await LinkProxy.open(...paths);
  proxy.target = Number(endpoint.split(':')[1]);
  cleanup.defer(() => proxy.close());
  return proxy.port;
}

/** Returns the time of each call. */
async function repeat(call: () => Promise<unknown>, pauseMs: number, endMs: number): Promise<number[]> {
  const timesMs: number[] = [];
  for (; performance.now() < endMs; await sleep(pauseMs)) timesMs.push(await timeOf(call()));
  return timesMs;
}

function timeOf(work: Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  const took = work.then(
    () => performance.now() - startMs,
    () => Infinity,
  );
  return Promise.race([took, sleep(TIMEOUT_MS, Infinity, { ref: false })]);
}
