import { setTimeout as delay } from 'node:timers/promises';
import type { ProcessCluster } from '@zkl/cli/cluster';
import type { Client, Session, Watch } from '@zkl/client-sdk';
import type { Sdk } from './locks/zkl.js';

/** One round of a load of `bench scale`. */
export interface Round {
  readonly sdk: Sdk;
  readonly cluster: ProcessCluster;
  readonly clients: readonly Client[];
  /** An empty znode for this round. */
  readonly root: string;
  readonly size: number;
  /** True for the first round after the warm-up, which also measures what is not repeated. */
  readonly isFirst: boolean;
  /** Records the servers' CPU time for `work`. */
  readonly cpu: (step: string, work: () => Promise<unknown>) => Promise<void>;
  /** Records how much the servers' resident memory has grown since the first `cpu` began. */
  readonly memory: () => Promise<void>;
  readonly record: (row: string, value: number) => void;
}

const IN_FLIGHT = 256;
const CHILDREN = 1_000;
const VALUE = new Uint8Array(100);
const SESSION = { timeoutMs: 10_000 };
/** A third of the session timeout is the longest pause between heartbeats: this covers three. */
const IDLE_MS = 10_000;

/** Creates znodes, 1,000 per parent, and restarts all servers after kill -9. */
export async function znodes({ cluster, clients, root, size, isFirst, cpu, memory, record }: Round): Promise<void> {
  const client = clients[0]!;
  const pathOf = (index: number): string => `${root}/${Math.floor(index / CHILDREN)}/${index}`;
  await cpu('create', async () => {
    await times(Math.ceil(size / CHILDREN), (index) => client.create(`${root}/${index}`));
    await times(size, (index) => client.create(pathOf(index), VALUE));
  });
  if (!isFirst) return;
  await memory();
  await cluster.stop({ force: true });
  const startMs = performance.now();
  await cluster.spawn();
  await cluster.serving(undefined, { timeoutMs: 120_000 });
  record('restart, elapsed ms', performance.now() - startMs);
  await client.get(pathOf(size - 1));
}

/** Opens sessions with an ephemeral znode each, leaves them idle, and closes them. */
export async function sessions({ clients, root, size, isFirst, cpu, memory }: Round): Promise<void> {
  const all: Session[] = [];
  await cpu('open', () =>
    times(size, async (index) => {
      const session = await clients[index % clients.length]!.session(SESSION);
      all.push(session);
      await session.create(`${root}/${index}`, null, { mode: 'ephemeral' });
    }),
  );
  if (isFirst) {
    await cpu(`idle for ${IDLE_MS / 1_000} s`, () => delay(IDLE_MS));
    await memory();
  }
  requireCount('ephemeral znodes', (await clients[0]!.exists(root))?.numChildren, size);
  await cpu('close', () => times(size, (index) => all[index]!.close()));
  requireCount('ephemeral znodes', (await clients[0]!.exists(root))?.numChildren, 0);
}

/** Watches each of many znodes, sets each once, and cancels the watches. */
export async function watches({ cluster, clients, root, size, isFirst, cpu, memory }: Round): Promise<void> {
  const all: Watch[] = [];
  const events: Promise<unknown>[] = [];
  await times(size, (index) => clients[0]!.create(`${root}/${index}`));
  await cpu('register', () =>
    times(size, (index) => {
      const watch = clients[index % clients.length]!.watch(`${root}/${index}`);
      all.push(watch);
      events.push(watch[Symbol.asyncIterator]().next());
      return watch.ready();
    }),
  );
  requireCount('watches', await watchCount(cluster), size);
  if (isFirst) await memory();
  await cpu('fire each once', async () => {
    await times(size, (index) => clients[0]!.set(`${root}/${index}`, VALUE));
    await Promise.all(events);
  });
  await cpu('cancel', async () => {
    for (const watch of all) watch.close();
    // The reply to a read follows the cancellations on its stream.
    await Promise.all(clients.map((client) => client.exists(root)));
  });
  requireCount('watches', await watchCount(cluster), 0);
}

/** One session takes free locks, all at once. Each holder watches its znode from its creation. */
export async function locks({ sdk, cluster, clients, root, size, cpu }: Round): Promise<void> {
  await using session = await clients[0]!.session(SESSION);
  await cpu('acquire at once', async () => {
    await Promise.all(Array.from({ length: size }, (_, index) => new sdk.Lock(session, `${root}/${index}`).acquire()));
    // A holder starts its watch 25 ms after the acquisition.
    await delay(50);
    await session.exists(root);
  });
  requireCount('watches', await watchCount(cluster), size);
}

/** Makes `count` calls, of which a fixed number run at once. */
export async function times(count: number, call: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
}

async function watchCount(cluster: ProcessCluster): Promise<number> {
  let count = 0;
  for (const { address } of cluster.members) {
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    count += Number(/^zkl_watches(?:\{.*\})? (\d+)$/m.exec(metrics)?.[1]);
  }
  return count;
}

function requireCount(what: string, actual: number | undefined, expected: number): void {
  if (actual !== expected) throw new Error(`The servers have ${actual} ${what} instead of ${expected}`);
}
