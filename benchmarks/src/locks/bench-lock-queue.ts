import { randomUUID } from 'node:crypto';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { acquireLease, createClient, releaseLease, renewLease, withLock, type Client } from '@zkl/client-sdk';
import { Redlock } from '@zkl/redlock';
import { serverCpuMs, withCluster } from '../bench-cluster.js';
import { inTurns, medianRatio } from '../in-turns.js';
import { median } from '../latencies.js';
import { Cleanup } from './cleanup.js';

/** Runs `work` under a lock. The function that `work` gets throws if the lock is lost. */
type Way = (
  at: { client: Client; endpoint: string; path: string },
  work: (renew: () => unknown) => unknown,
) => Promise<unknown>;

const TTL_MS = 10_000;
const CLIENTS = 4;
const [SHORT, LONG] = [100, 1_000];

export const WAYS: Readonly<Record<string, Way>> = {
  withLock: ({ client, path }, work) => withLock(client, path, ({ signal }) => work(() => signal.throwIfAborted())),
  acquireLease: async ({ client, path }, work) => {
    const result = await acquireLease(client, path, { ttlMs: TTL_MS, waitMs: 120_000 });
    if (!result.acquired) throw new Error('A waiter was not served');
    await work(() => renewLease(client, result.lease));
    await releaseLease(client, result.lease);
  },
  'lock.py': async ({ endpoint, path }, work) => {
    const terms = { path, id: randomUUID(), ttlMs: TTL_MS, keepPlace: true };
    let reply = await post(endpoint, 'Acquire', terms);
    for (let calls = 0; !reply.acquired; calls++) {
      if (calls === 6) throw new Error('A waiter was not served');
      reply = await post(endpoint, 'Acquire', { ...terms, waitMs: 2 * TTL_MS });
    }
    const { lease } = reply;
    await work(() => post(endpoint, 'Renew', { lease }));
    await post(endpoint, 'Release', { lease });
  },
  redlock: async ({ client, path }, work) => {
    let lock = await new Redlock(client, { retryCount: 400 }).acquire([path], TTL_MS);
    await work(async () => (lock = await lock.extend(TTL_MS)));
    await lock.release();
  },
};

/** The servers' CPU time for a handover, by the length of the queue. Fails if any call does. */
export function benchLockQueue(
  { rounds, only }: { readonly rounds: number; readonly only?: readonly string[] },
  print: (line: string) => void,
): Promise<void> {
  return withCluster({ servers: 3 }, async (cluster) => {
    await using cleanup = new Cleanup();
    const clients = Array.from({ length: CLIENTS }, () =>
      createClient({ endpoints: cluster.endpoints, logger: false }),
    );
    for (const client of clients) cleanup.defer(() => client.close());
    print(`| CPU ms for a handover | ${SHORT} waiters | ${LONG} waiters | ratio |`);
    for (const [name, way] of Object.entries(WAYS)) {
      if (only?.includes(name) === false) continue;
      // The warm-up holds the lock beyond its TTL, which shows that the waiters do not starve it.
      await serveQueue(cluster, clients, way, LONG, 1.2 * TTL_MS);
      const [short = [], long = []] = await inTurns([SHORT, LONG], rounds, async (waiters) => {
        let cpuMs = 0;
        for (let served = 0; served < LONG; served += waiters)
          cpuMs += await serveQueue(cluster, clients, way, waiters, 0);
        return cpuMs / LONG;
      });
      const cells = [median(short), median(long), medianRatio(long, short)].map((figure) => figure.toFixed(2));
      print(`| ${[name, ...cells].join(' | ')} |`);
    }
  });
}

/** Queues waiters behind a holder. Returns the CPU time from its release until all are served. */
async function serveQueue(
  cluster: ProcessCluster,
  clients: readonly Client[],
  way: Way,
  waiters: number,
  holdMs: number,
): Promise<number> {
  const path = `/${randomUUID()}`;
  const at = (n: number) => ({ client: clients[n % CLIENTS]!, endpoint: cluster.endpoints[0]!, path });
  const cpuMs = async (): Promise<number> => [...(await serverCpuMs(cluster)).values()].reduce((a, b) => a + b);
  // The waiters start outside of the holder's function, in which `withLock` would refuse them.
  let renew!: () => unknown;
  let release!: () => void;
  let holder!: Promise<unknown>;
  await new Promise<void>((resolve, reject) => {
    holder = way(at(0), (given) => {
      renew = given;
      resolve();
      return new Promise<void>((end) => (release = end));
    });
    holder.catch(reject);
  });
  const served = Promise.all([holder, ...Array.from({ length: waiters }, (_, n) => way(at(n), () => undefined))]);
  const untilMs = performance.now() + holdMs;
  for (let isQueued = false; !isQueued || performance.now() < untilMs;) {
    // Redlock's waiters have no znodes. They are queued once their clients have answered this read.
    const stats = await Promise.all(clients.map((client) => client.exists(path)));
    isQueued = stats.every((stat) => stat === undefined || stat.numChildren > waiters);
    await Promise.race([served, delay(100)]);
    await renew();
  }
  const beforeMs = await cpuMs();
  release();
  await served;
  return (await cpuMs()) - beforeMs;
}

/** One call in JSON on a new connection, as the Python example makes it. */
async function post(endpoint: string, method: string, body: object): Promise<{ acquired?: boolean; lease?: string }> {
  const options = { method: 'POST', agent: false, headers: { 'content-type': 'application/json' } };
  const reply = (await new Promise<unknown>((resolve, reject) => {
    request(`http://${endpoint}/zkl.v1.LockService/${method}`, options, (response) => resolve(json(response)))
      .on('error', reject)
      .end(JSON.stringify(body));
  })) as { acquired?: boolean; lease?: string; message?: string };
  if (reply.message !== undefined) throw new Error(reply.message);
  return reply;
}
