import { createHash, randomBytes } from 'node:crypto';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { isZklError, type Client, type Session } from '@zkl/client-sdk';
import { SessionService } from '@zkl/protocol';
import { toBigint } from '../../../packages/client-sdk/src/base/zxid.ts';
import { internalsOf } from '../../../packages/client-sdk/src/recipes/internal/internals-of.ts';
import { until } from '../../../tests/support/until.ts';
import type { Cleanup } from '../cleanup.ts';
import { dialerOf, ZooKeeperSession } from './zookeeper-session.ts';

/** What a load of `bench limits` runs on. */
export interface Scene {
  readonly cluster: ProcessCluster;
  /** The address of the first leader. */
  readonly leader: string;
  readonly connect: () => Client;
  readonly writer: Client;
  readonly sessionTimeoutMs: number;
  readonly cleanup: Cleanup;
}

interface Load {
  /** Adds a batch, of which the servers may refuse a part. */
  grow(): Promise<void>;
  size(): number;
  /** Uses all that was added, and rejects if a session or an event is lost. */
  check(): Promise<void>;
}

const IN_FLIGHT = 256;
const WATCHES_PER_CLIENT = 10_000;
const EVENTS_WAIT_MS = 120_000;

/** The loads, each of which grows until the leader refuses it. */
export const LOADS = {
  sessions,
  'unary-sessions': unarySessions,
  watches,
  connections,
  'zookeeper-watches': (scene) => zookeeper(scene, 1, WATCHES_PER_CLIENT),
} satisfies Record<string, (scene: Scene) => Load>;

export type LoadName = keyof typeof LOADS;

function sessions({ connect }: Scene): Load {
  const all: Session[] = [];
  return {
    async grow() {
      const client = connect();
      const open = async (): Promise<void> => {
        const session = await client.session();
        await session.create(`/bench/${all.push(session)}`, null, { mode: 'ephemeral' });
      };
      await times(250, open);
    },
    size: () => all.length,
    check: () => times(all.length, (index) => all[index]!.set(`/bench/${index + 1}`, '')),
  };
}

/** Sessions without a stream, as leases have. Each check is their only heartbeat. */
function unarySessions({ connect }: Scene): Load {
  const caller = internalsOf(connect()).caller!;
  const secret = randomBytes(32);
  const secretHash = createHash('sha256').update(secret).digest();
  const ids: bigint[] = [];
  const open = async (): Promise<void> => {
    const command = { kind: 'sessionOpen', timeoutMs: 120_000, secretHash } as const;
    const reply = await caller.write(command, undefined, secret.length, (reply) => reply, {});
    if (reply.kind === 'sessionOpened') ids.push(toBigint(reply.session));
  };
  const keepAlive = (index: number): Promise<unknown> => {
    const request = () => ({ session: { sessionId: ids[index]!, secret } });
    return caller.clusterAccess.askLeader(
      { method: SessionService.method.keepAlive, request, result: () => undefined },
      {},
    );
  };
  return {
    grow: () => times(1_000, () => open().catch(ignore('TOO_MANY_SESSIONS'))),
    size: () => ids.length,
    check: () => times(ids.length, keepAlive),
  };
}

/**
 * Each client has one connection, for its session. Most use ZooKeeper's protocol, because one
 * process has too little CPU time for the failover of 10,000 instances of the SDK.
 */
function connections(scene: Scene): Load {
  const others = zookeeper(scene, 63, 1);
  const all: Session[] = [];
  return {
    async grow() {
      all.push(await scene.connect().session());
      await others.grow();
    },
    size: () => all.length + others.size(),
    async check() {
      await times(all.length, (index) => all[index]!.set('/bench', ''));
      await others.check();
    },
  };
}

/** Each watch has a path of its own, and must report each version once and in order. */
function watches({ connect, writer }: Scene): Load {
  const versions = new Map<string, number>();
  let [added, missing] = [0, 0];
  let isGrowing = true;
  let failure: unknown;
  const add = async (client: Client, path: string): Promise<void> => {
    const watch = client.watch(path, { stat: true });
    await watch.ready();
    versions.set(path, -1);
    const delivery = watch.forEach((event) => {
      const version = event.type === 'reset' ? undefined : event.stat?.version;
      if (version !== versions.get(path)! + 1)
        throw new Error(`${path} has missed an event: it got a ${event.type} with the version ${version}`);
      versions.set(path, version);
      missing -= 1;
    });
    delivery.catch((error: unknown) => {
      // A new client can start on a follower, and is then refused when it moves to the leader.
      if (isGrowing && isZklError(error, 'TOO_MANY_WATCHES')) versions.delete(path);
      else failure ??= error;
    });
  };
  return {
    grow() {
      const client = connect();
      return times(WATCHES_PER_CLIENT, () => add(client, `/bench/${added++}`).catch(ignore('TOO_MANY_WATCHES')));
    },
    size: () => versions.size,
    async check() {
      isGrowing = false;
      // More changes than the change history holds would reset the watches that are still resuming.
      const paths = [...versions.keys()];
      for (const half of [0, 1].map((rest) => paths.filter((_, index) => index % 2 === rest))) {
        missing = half.length;
        await times(half.length, (index) => writer.put(half[index]!, ''));
        await until('all events', () => missing === 0 || failure !== undefined, EVENTS_WAIT_MS);
        if (failure !== undefined) throw new Error('a watch has failed', { cause: failure });
      }
    },
  };
}

/** Each session watches paths of its own, of which every check creates one. */
function zookeeper(scene: Scene, batch: number, watchesEach: number): Load {
  const dial = dialerOf(scene.cluster, scene.leader);
  const all: ZooKeeperSession[] = [];
  let added = 0;
  const add = async (index: number): Promise<void> => {
    const session = new ZooKeeperSession((attempt) => dial(index, attempt), scene.sessionTimeoutMs);
    scene.cleanup.defer(async () => session.close());
    await times(watchesEach, (at) => session.watch(`/bench/${index}-${at}`));
    if (session.watched.size > 0) all.push(session);
  };
  const check = async (session: ZooKeeperSession): Promise<void> => {
    const path = [...session.watched].at(-1)!;
    await scene.writer.create(path);
    await session.sync();
    if (session.watched.has(path)) throw new Error(`${path} has missed its event`);
    await scene.writer.delete(path);
    // A follower may still have the znode.
    await session.sync();
    await session.watch(path);
    if (!session.watched.has(path)) throw new Error(`a new watch on ${path} was refused`);
  };
  return {
    grow: () => times(batch, () => add(added++)),
    size: () => all.reduce((sum, { watched }) => sum + watched.size, 0),
    check: () => times(all.length, (index) => check(all[index]!)),
  };
}

function ignore(code: 'TOO_MANY_SESSIONS' | 'TOO_MANY_WATCHES'): (error: unknown) => void {
  return (error) => {
    if (!isZklError(error, code)) throw error;
  };
}

/** Makes `count` calls, of which a fixed number run at once. */
async function times(count: number, call: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, caller));
}
