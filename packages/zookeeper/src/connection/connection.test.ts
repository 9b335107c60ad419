import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CONNECTION_LOSS, JuteWriter, MemoryHost, RawClient, requests as r } from '../testing/index.ts';

const REFUSED = { event: 'zookeeper_connect_refused', address: '10.0.0.1' };
const DROPPED = { event: 'zookeeper_connection_dropped' };
const lengthOf = (length: number): Buffer => new JuteWriter().int(length).take();

describe('a connect request', () => {
  it.each([true, false])('gets the read-only field back only if it has one (%s)', async (hasReadOnlyField) => {
    const { socket, connected } = await new MemoryHost().connect({ hasReadOnlyField });
    expect(socket.writes[0]).toHaveLength(4 + (hasReadOnlyField ? 37 : 36));
    expect(connected!.password).toHaveLength(16);
  });

  it('resumes a session, which keeps its first timeout', async () => {
    const host = new MemoryHost();
    const { connected } = await host.connect({ timeoutMs: 5_000 });
    expect((await host.connect({ ...connected, timeoutMs: 9_000 })).connected).toEqual(connected);
  });

  it('with a wrong password is told that the session expired, and the owner is not disturbed', async () => {
    const host = new MemoryHost();
    const owner = await host.connect();
    const { client, connected } = await host.connect({ ...owner.connected, password: new Uint8Array(16) });
    expect(connected).toMatchObject({ timeoutMs: 0, session: { epoch: 0, counter: 0 } });
    expect(client.isClosed).toBe(true);
    expect(await owner.client.call(r.create('/a'))).toBe('/a');
    expect(host.lines).toMatchObject([{ ...REFUSED, reason: expect.stringContaining('password') as string }]);
  });

  it('gets no response if the link fails for another reason, or takes too long', async () => {
    const host = new MemoryHost({ connectTimeoutMs: 100 });
    host.commitsAtOnce = false;
    const [failed, late] = [host.openSocket(), host.openSocket()];
    const responses = Promise.all([failed.client.connect(), late.client.connect()]);
    await host.settle();
    host.links.get(failed)!.events.onEnd(false, 'no leader');
    await host.passTime(150);
    expect(await responses).toEqual([undefined, undefined]);
    expect(host.lines).toMatchObject([{ ...REFUSED, reason: 'no leader' }, REFUSED]);
    expect(host.frontEnd.stats).toMatchObject({ refusedConnects: 2, connections: 0 });
  });

  it('for a new session gets no response if that session expires before it is attached', async () => {
    const host = new MemoryHost();
    host.commitsAtOnce = false;
    const socket = host.openSocket();
    const response = socket.client.connect();
    await host.settle();
    host.links.get(socket)!.events.onEnd(true, 'the session has expired');
    await host.settle();
    expect(await response).toBeUndefined();
  });

  it('that is too long or malformed is logged at a limited rate', async () => {
    const host = new MemoryHost();
    const inputs = [lengthOf(256), Buffer.concat([lengthOf(8), Buffer.alloc(8)])];
    for (let index = 0; index < 30; index++) host.openSocket().receive(inputs[index % 2]!);
    await host.passTime(60_000, 60_000);
    host.openSocket().receive(inputs[0]!);
    await host.settle();
    expect(host.lines).toMatchObject([...Array<object>(10).fill(REFUSED), { suppressed: 20 }]);
  });

  it('of a client that has left does not run the requests behind it', async () => {
    const host = new MemoryHost();
    host.commitsAtOnce = false;
    const socket = host.openSocket();
    void socket.client.connect();
    void socket.client.send(r.create('/late'));
    await host.settle();
    socket.receive('end');
    host.commit();
    await host.settle();
    expect(host.links.get(socket)).toMatchObject({ submitted: 0, isClosed: true });
  });
});

describe('frames', () => {
  it('may be split anywhere, and may follow the connect request at once', { tags: 'slow' }, async () => {
    const host = new MemoryHost();
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 1, max: 400 }), { minLength: 1 }),
        fc.integer({ min: 0 }),
        async (sizes, xid) => {
          const sent: Buffer[] = [];
          const client = new RawClient((bytes) => sent.push(bytes));
          const data = Buffer.alloc(300, xid);
          void client.connect();
          void client.send(r.setData('/', data), xid);
          const read = client.call(r.getData('/'));
          const socket = host.openSocket({ isRaw: true });
          const stream = Buffer.concat(sent);
          for (let at = 0, index = 0; at < stream.length; index++) {
            socket.receive(stream.subarray(at, (at += sizes[index % sizes.length]!)));
            await Promise.resolve();
          }
          await host.settle();
          client.onData(Buffer.concat(socket.writes));
          expect((await read).data).toEqual(data);
          expect([client.received[0], host.partialFrames.size]).toMatchObject([{ xid }, 0]);
        },
      ),
      { numRuns: 50 },
    );
  });

  it.each([7, -1, (16 << 20) + 1])('with the length %i close the connection', async (length) => {
    const host = new MemoryHost();
    const { client, socket, link } = await host.connect();
    socket.receive(lengthOf(length));
    await client.closed;
    expect([link.isClosed, host.lines]).toMatchObject([true, [DROPPED]]);
  });

  it("that are incomplete count against the server's limit", async () => {
    const host = new MemoryHost();
    const { client, socket } = await host.connect();
    socket.receive(Buffer.concat([lengthOf(100_000), Buffer.alloc(50_000)]));
    await host.settle();
    const [frame] = host.partialFrames;
    expect(frame!.bytes).toBe(50_004);
    frame!.refuse();
    expect([client.isClosed, host.partialFrames.size]).toEqual([true, 0]);
  });

  it('are answered after the client has ended its side', async () => {
    const { client, socket } = await new MemoryHost().connect();
    const created = client.call(r.create('/a'));
    socket.receive('end');
    expect(await created).toBe('/a');
    await client.closed;
  });
});

describe('flow control', () => {
  it.each([{ requestsMax: 3 }, { requestBytesMax: 3_000 }])('stops reading at %o', async (limits) => {
    const host = new MemoryHost(limits);
    const { client, socket, link } = await host.connect();
    host.commitsAtOnce = false;
    const all = Promise.all(Array.from({ length: 10 }, () => client.call(r.setData('/', Buffer.alloc(1_000)))));
    await host.settle();
    expect([link.submitted, socket.isPaused]).toEqual([3, true]);
    host.commitsAtOnce = true;
    host.commit();
    expect((await all).at(-1)!.version).toBe(10);
  });

  it('limits unanswered pings, and submits only what the link wants', async () => {
    const host = new MemoryHost({ requestsMax: 3 });
    const { client, link } = await host.connect();
    host.confirmsHeartbeats = link.wantsMore = false;
    const created = client.call(r.create('/a'));
    for (let index = 0; index < 10; index++) void client.send(r.ping());
    await host.settle();
    expect([link.submitted, host.frontEnd.stats.requests.get('ping')]).toEqual([0, 3]);
    link.wantsMore = true;
    link.events.onWantsMore();
    expect(await created).toBe('/a');
  });

  it('stops running reads for a client that does not read, and continues when it does', async () => {
    const host = new MemoryHost({ unsentBytesPause: 5_000 });
    const { client, socket } = await host.connect();
    await client.call(r.setData('/', Buffer.alloc(1_000)));
    socket.stopReading();
    const all = Promise.all(Array.from({ length: 100 }, () => client.call(r.getData('/'))));
    await host.settle();
    expect(host.frontEnd.stats.requests.get('getData')).toBe(5);
    socket.startReading();
    expect(await all).toHaveLength(100);
  });

  it.each(['events', 'reads at a barrier'])('closes a connection with too many unsent %s', async (kind) => {
    const host = new MemoryHost({ unsentBytesMax: 2_000 });
    const { client, socket } = await host.connect();
    const other = (await host.connect()).client;
    await client.call(r.addWatch('/'));
    socket.stopReading();
    const reads = Array.from({ length: 100 }, () => r.getData('/'));
    if (kind === 'events') await other.call(r.multi(...reads.map(() => r.setData('/', ''))));
    else for (const request of [r.create('/a'), ...reads, r.create('/b')]) void client.send<unknown>(request);
    await client.closed;
    expect([host.lines, other.isClosed]).toMatchObject([[DROPPED], false]);
  });

  it('reports its buffers to the server, and closes when that evicts it', async () => {
    const host = new MemoryHost();
    const { client, socket, link } = await host.connect();
    await client.call(r.setData('/', Buffer.alloc(1_000)));
    socket.stopReading();
    for (let read = 0; read < 5; read++) void client.send(r.getData('/'));
    await host.settle();
    expect([link.bufferedBytes > 5_000, socket.isDestroyed]).toEqual([true, false]);
    link.events.onEvicted();
    expect(socket.isDestroyed).toBe(true);
  });
});

describe('an exception', () => {
  const fail = (): never => {
    throw new Error('a bug');
  };

  it.each(['read', 'maySee', 'submit', 'authenticate', 'ping'] as const)(
    'in %s closes only its connection',
    async (method) => {
      const host = new MemoryHost();
      const [broken, healthy] = [await host.connect(), await host.connect()];
      for (const { client } of [broken, healthy]) await client.call(r.addWatch('/'));
      broken.link[method] = fail;
      const pipeline = [r.setData('/', ''), r.getData('/'), r.setData('/', ''), r.auth('digest', 'a:b'), r.ping()];
      const responses = await Promise.all(pipeline.map((request) => broken.client.send<unknown>(request)));
      expect(responses.at(-1)!.error).toBe(CONNECTION_LOSS);
      expect(host.lines).toMatchObject([{ event: 'zookeeper_connection_failed', error: new Error('a bug') }]);
      const { version } = await healthy.client.call(r.setData('/', ''));
      expect(healthy.client.events).toHaveLength(version);
    },
  );
});

describe('a request that the server cannot serve', () => {
  it('is logged if it asks for SASL', async () => {
    const host = new MemoryHost();
    const { client } = await host.connect();
    await expect(client.call({ op: 102, write: (out) => out.int(0), read: () => undefined })).rejects.toThrow();
    expect(host.lines).toMatchObject([
      { ...REFUSED, reason: expect.stringContaining('SASL is not supported') as string },
    ]);
  });

  it('is logged with the option to raise if it is too long, unless it restores watches', { tags: 'slow' }, async () => {
    const host = new MemoryHost();
    const { client } = await host.connect();
    const exists = Array.from({ length: 12_000 }, (_, index) => `/${String(index).padStart(120, 'w')}`);
    await client.call(r.setWatches({ epoch: 0, counter: 0 }, { exists }));
    expect(host.frontEnd.stats).toMatchObject({ watches: exists.length });
    await expect(client.call(r.create('/a', new Uint8Array(1_048_576 + 65_537)))).rejects.toThrow();
    expect(host.lines).toMatchObject([
      { ...DROPPED, reason: expect.stringContaining('limits.valueBytesMax') as string },
    ]);
  });
});
