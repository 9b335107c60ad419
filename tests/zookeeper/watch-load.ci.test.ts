// A writer that is faster than the leader can serve its watchers, on every protocol. A turn serves
// one watcher, and the logs are in memory, so the tests count events and measure no time.
import { createClient } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { MemoryLogStore } from '@zkl/consensus/memory';
import { WatchScope, WatchService, ZnodeService } from '@zkl/protocol';
import { requests } from '@zkl/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { connectTo } from '../server/clients.ts';
import { Cleanup } from '../support/cleanup.ts';
import type { Cluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { openSession, startZklCluster } from './harness.ts';

const WATCHERS = 60;
const WRITES = 15;
const VALUE = new Uint8Array(32);

interface Seen {
  isOpen: boolean;
  events: number;
  resets: number;
}

/** Watches `/app` on the leader. It rejects, or ends, if the watch does. */
type Watch = (cleanup: Cleanup, cluster: Cluster, seen: Seen) => Promise<unknown>;

function overRpc(transportTo: typeof connectTo): Watch {
  return async (cleanup, cluster, seen) => {
    const abort = new AbortController();
    const service = createClient(WatchService, transportTo(cleanup, cluster.url(cluster.leaderId)));
    cleanup.add(() => abort.abort());
    for await (const { batch } of service.watch({ path: '/app', scope: WatchScope.SUBTREE }, abort)) {
      seen.isOpen = true;
      seen.events += batch?.events.length ?? 0;
      if (batch?.snapshot !== undefined) seen.resets += 1;
    }
  };
}

const WATCHES: Record<string, Watch> = {
  'the SDK': async (_cleanup, cluster, seen) => {
    const client = cluster.client({ endpoints: [cluster.members[cluster.leaderId]!] });
    for await (const { type } of client.watch('/app', { snapshot: true })) {
      if (type === 'set') seen.events += 1;
      else if (seen.isOpen) seen.resets += 1;
      seen.isOpen = true;
    }
  },
  gRPC: overRpc(connectTo),
  'Connect with JSON': overRpc((_, baseUrl) =>
    createConnectTransport({ baseUrl, httpVersion: '1.1', useBinaryFormat: false }),
  ),
  ZooKeeper: async (cleanup, cluster, seen) => {
    const { client } = await openSession(cleanup, cluster.members[cluster.leaderId]!);
    await client.call(requests.addWatch('/app', true));
    client.onReceived = () => (seen.events += 1);
    seen.isOpen = true;
    await client.closed;
  },
};

type Write = () => Promise<unknown>;

/** Each returns a function that writes to `/app`, and the number of writes to keep in flight. */
const WRITERS: Record<string, (cleanup: Cleanup, cluster: Cluster) => Promise<[Write, number]>> = {
  'sequential unary calls to a follower': async (cleanup, cluster) => {
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url((cluster.leaderId % 3) + 1)));
    return [() => znodes.set({ path: '/app', data: VALUE }), 1];
  },
  "a ZooKeeper client's pipeline to the leader": async (cleanup, cluster) => {
    const { client } = await openSession(cleanup, cluster.members[cluster.leaderId]!);
    return [() => client.call(requests.setData('/app', VALUE)), 2];
  },
};

/** The feature level of ZooKeeper's protocol needs a store that records its format. */
async function openMemoryStore() {
  const store = Object.assign(new MemoryLogStore(), {
    format: 1,
    raiseFormat: async (format: number) => void (store.format = format),
  });
  return store;
}

describe.each(Object.entries(WATCHES))('watchers on %s', (_protocol, watch) => {
  it.each(Object.entries(WRITERS))('slow down %s, and no unrelated writer', async (_writer, connectWriter) => {
    await using cleanup = new Cleanup();
    const delivery = { turnBytes: 1, overtakingBytes: 0, backlogBytesPause: 1, freeBytes: 0 };
    const cluster = await startZklCluster(cleanup, 3, {
      dependencies: { bounds: { delivery }, openStore: openMemoryStore },
    });
    const { epoch } = (await cluster.leader()).status();
    const other = createClient(ZnodeService, connectTo(cleanup, cluster.url(cluster.leaderId)));
    for (const path of ['/app', '/other']) await other.create({ path });
    const all = Array.from({ length: WATCHERS }, (): Seen => ({ isOpen: false, events: 0, resets: 0 }));
    let ended = 0;
    const onEnded = () => (ended += 1);
    for (const seen of all) watch(cleanup, cluster, seen).then(onEnded, onEnded);
    await until('all watches', () => all.every(({ isOpen }) => isOpen));

    const [write, inFlight] = await connectWriter(cleanup, cluster);
    let [started, done, lagMax] = [0, 0, 0];
    const writing = Array.from({ length: inFlight }, async () => {
      while (started++ < WRITES) {
        await write();
        lagMax = Math.max(lagMax, ++done - Math.min(...all.map(({ events }) => events)));
      }
    });
    /** For each unrelated write, the watchers that were served while it waited. */
    const served: number[] = [];
    const probing = async () => {
      while (started < WRITES) {
        const before = all.map(({ events }) => events);
        await other.set({ path: '/other', data: VALUE });
        served.push(all.filter(({ events }, at) => events > before[at]!).length);
      }
    };
    await Promise.all([...writing, probing()]);
    await until('all events', () => all.every(({ events }) => events === WRITES));

    expect(lagMax).toBeLessThanOrEqual(inFlight + 2);
    expect(served.toSorted((a, b) => a - b)[served.length >> 1]).toBeLessThan(WATCHERS / 3);
    expect({ ended, resets: all.filter(({ resets }) => resets > 0).length }).toEqual({ ended: 0, resets: 0 });
    expect((await cluster.leader()).status().epoch).toBe(epoch);
  });
});
