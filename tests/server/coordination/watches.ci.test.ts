import { toJson } from '@bufbuild/protobuf';
import { ConnectError, createClient, type Client, type Transport } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import {
  ChangeType,
  ResetReason,
  WatchBatchSchema,
  WatchScope,
  WatchService,
  ZnodeService,
  type WatchBatch,
  type WatchRequest,
} from '@zkl/protocol';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo, detailOf, WAIT_FOR_LEADER } from '../clients.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A watch client that records everything it receives. */
class TestWatch {
  readonly batches: WatchBatch[] = [];
  startZxid: bigint | undefined;
  error: ConnectError | undefined;
  closed = false;
  paused = false;
  #resume: () => void = () => undefined;
  readonly #abort = new AbortController();

  constructor(transport: Transport, request: Partial<WatchRequest>) {
    void this.#run(createClient(WatchService, transport), request);
  }

  static async start(cleanup: Cleanup, transport: Transport, request: Partial<WatchRequest>): Promise<TestWatch> {
    const watch = new TestWatch(transport, request);
    cleanup.add(() => watch.stop());
    await until('the watch to stand', () => watch.startZxid !== undefined || watch.closed);
    return watch;
  }

  get events(): { zxid: bigint; type: ChangeType; path: string }[] {
    return this.batches.flatMap(({ zxid, events }) => events.map(({ type, path }) => ({ zxid, type, path })));
  }

  stop(): void {
    this.resume();
    this.#abort.abort();
  }

  resume(): void {
    this.paused = false;
    this.#resume();
  }

  async #run(client: Client<typeof WatchService>, request: Partial<WatchRequest>): Promise<void> {
    try {
      const { signal } = this.#abort;
      for await (const { header, batch } of client.watch(request as WatchRequest, { signal })) {
        this.startZxid ??= header?.zxid;
        if (batch !== undefined) this.batches.push(batch);
        if (this.paused) {
          await new Promise<void>((resolve) => {
            this.#resume = resolve;
          });
        }
      }
    } catch (error) {
      this.error = ConnectError.from(error);
    }
    this.closed = true;
  }
}

const SUBTREE = { path: '/', scope: WatchScope.SUBTREE };

describe('watches on one server', () => {
  it('a watch delivers the changes after the zxid in its first response', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const transport = connectTo(cleanup, baseUrl);
    const znodes = createClient(ZnodeService, transport);
    const before = await znodes.create({ path: '/a', data: bytes('old') });
    const watch = await TestWatch.start(cleanup, transport, {
      path: '/a',
      scope: WatchScope.CHILDREN,
      withData: true,
      withStat: true,
    });
    expect(watch.startZxid).toBeGreaterThanOrEqual(before.header!.zxid);
    await znodes.create({ path: '/a/b', data: bytes('new') });
    await znodes.set({ path: '/a', data: bytes('not told') });
    await znodes.delete({ path: '/a/b' });
    await znodes.delete({ path: '/a' });
    await until('the events', () => watch.events.length === 3);
    expect(watch.events.map(({ type, path }) => `${type} ${path}`)).toEqual(['1 /a/b', '3 /a/b', '3 /a']);
    expect(watch.batches[0]!.events[0]).toMatchObject({ data: bytes('new'), stat: { dataLength: 3 } });
  });

  it('a watch filters events by type', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const transport = connectTo(cleanup, baseUrl);
    const znodes = createClient(ZnodeService, transport);
    const watch = await TestWatch.start(cleanup, transport, { ...SUBTREE, types: [ChangeType.DELETED] });
    await znodes.create({ path: '/a' });
    await znodes.set({ path: '/a' });
    await znodes.delete({ path: '/a' });
    await until('the event', () => watch.events.length === 1);
    expect(watch.events[0]).toMatchObject({ type: ChangeType.DELETED, path: '/a' });
  });

  it('a watch streams over HTTP/1.1 too, as browsers need', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const transport = createConnectTransport({ baseUrl, httpVersion: '1.1' });
    const watch = await TestWatch.start(cleanup, transport, SUBTREE);
    await createClient(ZnodeService, transport).create({ path: '/a' });
    await until('the event', () => watch.events.length === 1);
  });

  it('invalid watch requests and watches beyond the limit are rejected', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { limits: { watchesMax: 1 } });
    const transport = connectTo(cleanup, baseUrl);
    const codeOf = async (request: Partial<WatchRequest>): Promise<string> => {
      const watch = new TestWatch(transport, request);
      await until('its end', () => watch.closed);
      return (await detailOf(Promise.reject(watch.error!))).code;
    };
    expect(await codeOf({ path: '/' })).toBe('BAD_ARGUMENTS');
    expect(await codeOf({ path: 'a', scope: WatchScope.NODE })).toBe('BAD_ARGUMENTS');
    expect(await codeOf({ ...SUBTREE, progressIntervalMs: 1 })).toBe('BAD_ARGUMENTS');
    await TestWatch.start(cleanup, transport, SUBTREE);
    expect(await codeOf(SUBTREE)).toBe('TOO_MANY_WATCHES');
  });

  it('a watch ends when the server stops, and is removed when its client goes away', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup);
    const transport = connectTo(cleanup, baseUrl);
    const first = await TestWatch.start(cleanup, transport, SUBTREE);
    const second = await TestWatch.start(cleanup, transport, SUBTREE);
    expect(server.status().watches).toBe(2);
    first.stop();
    await until('the first to go', () => server.status().watches === 1);
    await server.stop();
    await until('the second to end', () => second.closed);
    expect((await detailOf(Promise.reject(second.error!))).code).toBe('SHUTTING_DOWN');
  });

  it('a watch from a zxid that is no longer kept starts with a reset and a snapshot, and continues from there', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { limits: { historyChangesMax: 100 } });
    const transport = connectTo(cleanup, baseUrl);
    const znodes = createClient(ZnodeService, transport);
    let last = 0n;
    for (let i = 0; i < 150; i += 1)
      last = (await znodes.create({ path: `/n${i}`, data: bytes(String(i)) })).header!.zxid;
    const within = await TestWatch.start(cleanup, transport, { ...SUBTREE, fromZxid: last - 50n });
    const beyond = await TestWatch.start(cleanup, transport, { ...SUBTREE, fromZxid: 0n, withData: true });
    await until('what was missed', () => within.events.length === 50);
    await until('a snapshot', () => beyond.batches.at(-1)?.snapshot?.last === true);
    const next = await znodes.create({ path: '/next' });
    await until('the next', () => within.events.length === 51 && beyond.events.length === 1);
    expect(within.batches.every(({ snapshot }) => snapshot === undefined)).toBe(true);
    const [reset] = beyond.batches;
    expect(reset).toMatchObject({
      zxid: last,
      snapshot: { reason: ResetReason.HISTORY_GONE, first: true, last: true },
    });
    expect(reset!.snapshot!.nodes).toHaveLength(151);
    expect(beyond.events).toEqual([{ zxid: next.header!.zxid, type: ChangeType.CREATED, path: '/next' }]);
  });

  it('watches that are not read use bounded memory, do not delay other watches, and get a reset', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup, {
      limits: { historyChangesMax: 1_000, historyBytesMax: 64 << 20 },
    });
    const quickTransport = connectTo(cleanup, baseUrl);
    const znodes = createClient(ZnodeService, quickTransport);
    await znodes.create({ path: '/big' });
    const quick = await TestWatch.start(cleanup, quickTransport, { ...SUBTREE, withData: true });
    const slow: TestWatch[] = [];
    for (let i = 0; i < 20; i += 1) {
      const watch = await TestWatch.start(cleanup, connectTo(cleanup, baseUrl), { ...SUBTREE, withData: true });
      watch.paused = true;
      slow.push(watch);
    }
    const value = new Uint8Array(20_000);
    const writes = 3_000;
    const memoryBefore = process.memoryUsage().arrayBuffers;
    for (let i = 0; i < writes; i += 50) {
      await Promise.all(Array.from({ length: 50 }, () => znodes.set({ path: '/big', data: value })));
      await until('the fast watch to receive all events', () => quick.events.length === 50);
      // Discard the received batches, so that they do not count toward the memory measured below.
      quick.batches.length = 0;
    }
    // If the server buffered the events, each of the twenty watches would take 60 MB.
    expect(process.memoryUsage().arrayBuffers - memoryBefore).toBeLessThan(400_000_000);
    const metrics = await (await fetch(`${baseUrl}/metrics`)).text();
    expect(/^zkl_watches_behind\{[^}]*\} 20$/m.test(metrics)).toBe(true);
    for (const watch of slow) watch.resume();
    const done = await znodes.create({ path: '/done' });
    await until('the slow ones to know how it stands', () =>
      slow.every(
        ({ events, batches }) =>
          events.some(({ path }) => path === '/done') ||
          batches.some(({ snapshot }) => snapshot?.nodes.some(({ path }) => path === '/done')),
      ),
    );
    for (const { batches } of slow) {
      // The zxids are in order across the early events, the reset, and the events after it.
      const zxids = batches.map(({ zxid }) => zxid);
      expect(zxids).toEqual([...zxids].sort((a, b) => Number(a - b)));
      expect(batches.find(({ snapshot }) => snapshot !== undefined)?.snapshot?.reason).toBe(ResetReason.TOO_SLOW);
      expect(zxids.at(-1)).toBe(done.header!.zxid);
    }
    expect(server.status().watches).toBe(21);
  });
});

describe('large batches', () => {
  const transports = {
    gRPC: connectTo,
    'Connect in binary': (_: Cleanup, baseUrl: string) => createConnectTransport({ baseUrl, httpVersion: '1.1' }),
    'Connect in JSON': (_: Cleanup, baseUrl: string) =>
      createConnectTransport({ baseUrl, httpVersion: '1.1', useBinaryFormat: false }),
  };

  it('arrive whole and in order in every protocol, when each turn serves one watch', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, {
      dependencies: { bounds: { delivery: { turnBytes: 1, overtakingBytes: 0 } } },
    });
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    await znodes.create({ path: '/a' });
    const request = { ...SUBTREE, withStat: true, withData: true, withPreviousData: true, progressIntervalMs: 600_000 };
    const watches = await Promise.all(
      Object.values(transports).map((connect) => TestWatch.start(cleanup, connect(cleanup, baseUrl), request)),
    );
    await Promise.all(
      Array.from({ length: 100 }, (_, i) => znodes.create({ path: `/a/${i}`, data: new Uint8Array(2_000) })),
    );
    await znodes.deleteRecursive({ path: '/a' });
    await znodes.create({ path: '/last' });
    await until('all events', () => watches.every(({ events }) => events.length === 202));
    const [first, ...others] = watches.map(({ batches }) => batches.map((batch) => toJson(WatchBatchSchema, batch)));
    expect(watches[0]!.batches.slice(-2).map(({ events }) => events.length)).toEqual([101, 1]);
    for (const batches of others) expect(batches).toEqual(first);
  });

  it('that exceed the limit of a Connect message give a reset, also at a resumption', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { limits: { valueBytesMax: 1 << 20, historyBytesMax: 64 << 20 } });
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    let fromZxid = (await znodes.create({ path: '/a' })).header!.zxid;
    for (let i = 0; i < 14; i += 1)
      fromZxid = (await znodes.create({ path: `/a/${i}`, data: new Uint8Array(1 << 20) })).header!.zxid;
    const request = { ...SUBTREE, path: '/a', withPreviousData: true, fromZxid, progressIntervalMs: 600_000 };
    const startAll = (): Promise<TestWatch[]> =>
      Promise.all(
        Object.values(transports).map((connect) => TestWatch.start(cleanup, connect(cleanup, baseUrl), request)),
      );
    const live = await startAll();
    await znodes.deleteRecursive({ path: '/a' });
    const watches = [...live, ...(await startAll())];
    await until('the deletion', () => watches.every(({ batches, closed }) => batches.length > 0 || closed));
    await znodes.create({ path: '/a' });
    await until('the next event', () => watches.every(({ batches, closed }) => batches.length > 1 || closed));
    const seen = watches.map(
      ({ batches, error }) => error ?? batches.map((one) => one.snapshot?.reason ?? `${one.events.length} events`),
    );
    const [whole, reset] = [
      ['15 events', '1 events'],
      [ResetReason.TOO_SLOW, '1 events'],
    ];
    expect(seen).toEqual([whole, reset, reset, whole, reset, reset]);
  });
});

describe('watches in a cluster', () => {
  it('a watch that resumes on other servers during elections delivers each change exactly once, in order', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const transports = new Map([1, 2, 3].map((id) => [id, connectTo(cleanup, cluster.url(id))]));
    const down = new Set<number>();
    const up = (): number[] => [1, 2, 3].filter((id) => !down.has(id));
    await createClient(ZnodeService, transports.get(1)!).create({ path: '/log' });

    // The writers use write ids, so each create is applied once despite failures. Acknowledged
    // paths are recorded.
    const acknowledged: string[] = [];
    let stop = false;
    let written = false;
    const writers = Array.from({ length: 4 }, async (_, writer) => {
      for (let requestId = 1; !stop; requestId += 1) {
        const writeId = {
          clientId: `w${writer}`,
          requestId: BigInt(requestId),
          answeredThrough: BigInt(requestId - 1),
        };
        for (let answered = false; !answered;) {
          const id = up()[requestId % up().length]!;
          const znodes = createClient(ZnodeService, transports.get(id)!);
          const write = { path: `/log/w${writer}-${requestId}-`, sequential: true, writeId };
          const reply = await znodes.create(write, { timeoutMs: 2_000 }).catch(() => undefined);
          answered = reply !== undefined;
          if (reply !== undefined) acknowledged.push(reply.path);
        }
      }
    });

    // One watcher is cancelled repeatedly, and each time resumes on another server from the last
    // zxid it saw.
    const told: { zxid: bigint; path: string }[] = [];
    let resumes = 0;
    const watcher = (async () => {
      let from = 0n;
      while (!written || told.length < acknowledged.length) {
        resumes += 1;
        const id = up()[resumes % up().length]!;
        const request = { path: '/log', scope: WatchScope.SUBTREE, types: [ChangeType.CREATED], fromZxid: from };
        const watch = new TestWatch(transports.get(id)!, { ...request, progressIntervalMs: 100 });
        const endMs = performance.now() + 50 + Math.random() * 200;
        let taken = 0;
        while (performance.now() < endMs && !watch.closed) await new Promise((resolve) => setTimeout(resolve, 5));
        for (; taken < watch.batches.length; taken += 1) {
          const { zxid, events, snapshot } = watch.batches[taken]!;
          expect(snapshot).toBeUndefined();
          for (const { path } of events) if (path !== '/log') told.push({ zxid, path });
          expect(zxid).toBeGreaterThanOrEqual(from);
          from = zxid;
        }
        watch.stop();
      }
    })();

    for (let round = 0; round < 5; round += 1) {
      const leaderId = await cluster.untilLeader();
      down.add(leaderId);
      await cluster.kill([leaderId]);
      await cluster.leader();
      const before = acknowledged.length;
      await until('writes under the next leader', () => acknowledged.length > before + 20);
      await cluster.start(leaderId);
      await cluster.untilUp();
      down.delete(leaderId);
    }
    await until('the watcher to have gone on elsewhere often', () => resumes > 10);
    stop = true;
    await Promise.all(writers);
    written = true;
    await watcher;

    const zxids = told.map(({ zxid }) => zxid);
    expect(zxids).toEqual([...new Set(zxids)].sort((a, b) => (a < b ? -1 : 1)));
    expect(told.map(({ path }) => path).sort()).toEqual([...acknowledged].sort());
  });

  it('a watch is reset if it resumes on a server that has caught up from a snapshot of the leader', async () => {
    await using cleanup = new Cleanup();
    const limits = { snapshotEveryBytes: 64 * 1024, logSegmentBytes: 64 * 1024, logRetainedBytes: 0 };
    const cluster = await startCluster(cleanup, 3, { limits });
    const leaderId = await cluster.untilLeader();
    const laggard = [1, 2, 3].find((id) => id !== leaderId)!;
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url(leaderId)));
    const { header } = await znodes.create({ path: '/first' });
    await cluster.servers.get(laggard)!.stop({ graceful: false });
    const value = new Uint8Array(10_000);
    let last = 0n;
    for (let i = 0; i < 300; i += 1) last = (await znodes.create({ path: `/n${i}`, data: value })).header!.zxid;
    await (
      await cluster.start(laggard)
    ).ready;
    const transport = connectTo(cleanup, cluster.url(laggard));
    // The watch asks for changes that this server received only as part of a snapshot.
    const watch = await TestWatch.start(cleanup, transport, { ...SUBTREE, fromZxid: header!.zxid });
    const nodes = (): string[] =>
      watch.batches.flatMap(({ snapshot }) => snapshot?.nodes.map(({ path }) => path) ?? []);
    await until('the whole state', () => watch.batches.some(({ zxid }) => zxid >= last));
    const seen = new Set([...nodes(), ...watch.events.map(({ path }) => path)]);
    for (let i = 0; i < 300; i += 1) expect(seen.has(`/n${i}`)).toBe(true);
  });
});
