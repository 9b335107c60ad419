import { sample } from '@zkl/dev-tools/sample';
import { compareZxids, ZXID_ZERO, type Command } from '@zkl/wire';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import {
  CONNECTION_LOSS,
  ERROR,
  MemoryHost,
  OP,
  requests as r,
  type RawRequest,
  type Received,
} from '../testing/index.ts';

const nativeSet: Command = { kind: 'set', path: '/a', data: Buffer.from('native'), expectedVersion: -1 };
const sendAll = (client: { send(request: RawRequest): Promise<{ error: number }> }, all: RawRequest[]) =>
  Promise.all(all.map((request) => client.send(request)));
const versionOf = (value: unknown): number => {
  const result = value as { version: number } | { stat: { version: number } };
  return 'stat' in result ? result.stat.version : result.version;
};

const STEPS = ['set', 'set', 'get', 'get', 'denied', 'sync', 'ping', 'invalid', 'native', 'commit', 'commit'] as const;
type Step = (typeof STEPS)[number] | 'settle' | 'stopReading' | 'startReading' | 'commitOne';

/** Runs the steps on a connection with a persistent watch on `/a`, whose version counts changes. */
async function run(steps: readonly Step[], unsentBytesPause: number) {
  const host = new MemoryHost({ unsentBytesPause });
  const { client, socket, link } = await host.connect();
  await client.call(r.create('/a'));
  await client.call(r.addWatch('/a'));
  client.received.length = 0;
  link.isGranted = (path) => path !== '/denied';
  host.commitsAtOnce = false;
  // The zxid of each change of `/a`, in order.
  const changeCounters: number[] = [];
  const applied = host.state.apply.bind(host.state);
  host.state.apply = (block) => {
    const results = applied(block);
    changeCounters.push(...results.filter(({ kind }) => kind === 'set').map(({ zxid }) => zxid.counter));
    return results;
  };
  const REQUESTS: Partial<Record<Step, RawRequest>> = {
    set: r.setData('/a', 'own'),
    get: r.getData('/a'),
    denied: r.create('/denied'),
    invalid: r.create('/b', '', { acl: [] }),
    sync: r.sync(),
    ping: r.ping(),
  };
  let outstanding = 0;
  for (const step of steps) {
    const request = REQUESTS[step];
    if (request !== undefined) {
      outstanding += 1;
      void client.send(request).then(() => (outstanding -= 1));
    } else if (step === 'native') host.apply(nativeSet);
    else if (step === 'commit' || step === 'commitOne') host.commit(step === 'commit' ? Infinity : 1);
    else if (step === 'stopReading' || step === 'startReading') socket[step]();
    else await host.settle();
  }
  socket.startReading();
  for (let round = 0; round === 0 || (outstanding > 0 && round < 200); round++) {
    host.commit();
    await host.settle();
  }
  expect([outstanding, client.isClosed]).toEqual([0, false]);
  return { received: client.received, changeCounters };
}

function checkOrder(received: readonly Received[], changeCounters: readonly number[]): void {
  let [events, xid, version, zxid] = [0, 0, 0, { epoch: 0, counter: 0 }];
  for (const frame of received) {
    if (frame.kind === 'event') {
      events += 1;
      continue;
    }
    if (frame.op !== OP.ping) {
      expect(frame.xid, 'responses are in request order').toBeGreaterThan(xid);
      xid = frame.xid;
    }
    expect(compareZxids(frame.zxid, zxid), 'header zxids never decrease').toBeGreaterThanOrEqual(0);
    zxid = frame.zxid;
    const changesUpToHeader = changeCounters.filter((counter) => counter <= frame.zxid.counter).length;
    expect(events, 'events up to the header zxid were sent').toBeGreaterThanOrEqual(changesUpToHeader);
    if (frame.op !== OP.getData && frame.op !== OP.setData) continue;
    const shown = versionOf(frame.value);
    expect(events, 'an event precedes the response that shows its change').toBeGreaterThanOrEqual(shown);
    if (frame.op === OP.getData) expect(events, 'no event overtakes an older read').toBe(shown);
    const lowest = frame.op === OP.setData ? version + 1 : version;
    expect(shown, 'reads and writes take effect in request order').toBeGreaterThanOrEqual(lowest);
    version = shown;
  }
  expect(events).toBe(changeCounters.length);
}

describe('the order of a connection', () => {
  it('follows the four rules for any schedule, and each write is applied once', { tags: 'slow' }, async () => {
    const step = fc.constantFrom<Step>(...STEPS, 'settle', 'settle', 'stopReading', 'startReading', 'commitOne');
    const steps = fc.array(step, { maxLength: 60, size: 'max' });
    await fc.assert(
      fc.property(steps, fc.constantFrom(1, 300, 1 << 20), async (schedule, unsentBytesPause) => {
        const { received, changeCounters } = await run(schedule, unsentBytesPause);
        checkOrder(received, changeCounters);
        expect(changeCounters).toHaveLength(schedule.filter((one) => one === 'set' || one === 'native').length);
      }),
      { numRuns: sample(150) },
    );
  });

  it.each<Step[]>([
    ['sync', 'get', 'denied', 'set', 'settle', 'native', 'settle'],
    ['denied', 'set', 'set', 'get', 'denied', 'set'],
  ])('holds for a delayed read whose next write is rejected (%#)', async (...steps) => {
    const { received, changeCounters } = await run(steps, 1);
    checkOrder(received, changeCounters);
  });

  it('submits writes behind a read at once, and sends an event after the read that set its watch', async () => {
    const host = new MemoryHost();
    const { client, link, socket } = await host.connect();
    host.commitsAtOnce = false;
    const responses = sendAll(client, [r.create('/a', '1'), r.getData('/a', true), r.setData('/a', '2')]);
    await host.settle();
    expect(link.submitted).toBe(2);
    socket.writes.length = 0;
    host.commit();
    expect((await responses)[1]).toMatchObject({ value: { data: Buffer.from('1') } });
    expect(client.received.map((frame) => (frame.kind === 'event' ? 'event' : frame.xid))).toEqual([1, 2, 'event', 3]);
    expect(socket.writes).toHaveLength(1);
  });

  it('lets a sync wait for the link', async () => {
    const host = new MemoryHost();
    const { client } = await host.connect();
    host.commitsAtOnce = false;
    const responses = sendAll(client, [r.sync(), r.exists('/a')]);
    await host.settle();
    host.apply({ kind: 'create', path: '/a', data: null, mode: 'persistent' });
    host.commit();
    expect(await responses).toMatchObject([{ zxid: host.appliedZxid }, { error: 0 }]);
  });
});

describe('write IDs', () => {
  it('survive rejected writes with one client ID and few repetitions', async () => {
    const host = new MemoryHost();
    const { client, link } = await host.connect();
    link.isGranted = (path) => path !== '/denied';
    const pairs = Array.from({ length: 100 }, (_, index) => [r.create('/denied'), r.create(`/n${index}`)]);
    const responses = await sendAll(client, pairs.flat());
    expect(responses.map(({ error }) => error)).toEqual(pairs.flatMap(() => [ERROR.noAuth, 0]));
    expect(host.state.clientCount).toBe(1);
    expect(link.submitted).toBeLessThan(600);
  });

  it('are renewed after the cluster has forgotten an idle client', async () => {
    const host = new MemoryHost();
    const { client } = await host.connect();
    await client.call(r.create('/a'));
    const { nowMs } = host;
    for (let step = 0; step < 62; step++, host.nowMs += 10_000) host.apply(nativeSet);
    host.nowMs = nowMs;
    expect(host.state.clientCount).toBe(0);
    expect(await sendAll(client, [r.setData('/a', ''), r.getData('/a'), r.setData('/a', '')])).toMatchObject([
      { value: { version: 63 } },
      { value: { stat: { version: 63 } } },
      { value: { version: 64 } },
    ]);
  });

  it('carry a fence, so a connection that lost its session cannot write', async () => {
    const host = new MemoryHost();
    const old = await host.connect();
    const moved = await host.connect({ ...old.connected });
    expect((await old.client.send(r.create('/a'))).error).toBe(CONNECTION_LOSS);
    expect(await moved.client.call(r.create('/a'))).toBe('/a');
  });
});

describe('scans', () => {
  it('let other connections run after a time slice', async () => {
    const host = new MemoryHost({ readSliceMs: 10 });
    const { client, link } = await host.connect();
    const other = await host.connect();
    const read = link.read.bind(link);
    link.read = (query) => ((host.nowMs += 6), read(query));
    const responses = sendAll(client, Array<RawRequest>(10).fill(r.getChildren('/')));
    await other.client.call(r.exists('/'));
    expect(client.received).toHaveLength(2);
    expect(await responses).toMatchObject(Array(10).fill({ error: 0 }));
  });

  it('are limited at one ordering barrier', async () => {
    const host = new MemoryHost({ scansMax: 3 });
    const { client, link } = await host.connect();
    host.commitsAtOnce = false;
    const read = vi.spyOn(link, 'read');
    void sendAll(client, [r.create('/a'), ...Array<RawRequest>(10).fill(r.getChildren('/')), r.create('/b')]);
    await host.settle();
    expect([link.submitted, read.mock.calls.length]).toEqual([1, 0]);
  });
});

describe('slow reads', () => {
  async function connectWithSlowReads(readMs: number) {
    const host = new MemoryHost();
    const { client, link } = await host.connect({ timeoutMs: 100_000 });
    const read = link.read.bind(link);
    const reads = vi.spyOn(link, 'read').mockImplementation((query) => ((host.nowMs += readMs), read(query)));
    return { host, client, reads };
  }

  it('let other connections run, also if they are not scans', async () => {
    const { host, client } = await connectWithSlowReads(6);
    const other = await host.connect();
    const responses = sendAll(client, Array<RawRequest>(10).fill(r.getAcl('/')));
    await other.client.call(r.exists('/'));
    expect(client.received).toHaveLength(2);
    expect(await responses).toMatchObject(Array(10).fill({ error: 0 }));
  });

  it('close their connection if they delay the state machine at its barriers', async () => {
    const { host, client, reads } = await connectWithSlowReads(150);
    const pairs = Array.from({ length: 20 }, (_, index) => [r.create(`/n${index}`), r.getChildren('/')]);
    const responses = await sendAll(client, pairs.flat());
    expect(reads).toHaveBeenCalledTimes(2);
    expect(responses.at(-1)?.error).toBe(CONNECTION_LOSS);
    expect(host.lines).toMatchObject([{ event: 'zookeeper_connection_dropped' }]);
    expect(host.state.znodeCount).toBe(21);
  });

  it('keep their connection if the process pauses once at a barrier', async () => {
    const { host, client, reads } = await connectWithSlowReads(0);
    reads.mockImplementationOnce(() => ((host.nowMs += 5_000), { kind: 'exists', zxid: ZXID_ZERO, stat: undefined }));
    const responses = await sendAll(client, [r.create('/a'), r.exists('/b'), r.exists('/a'), r.create('/b')]);
    expect(responses.map(({ error }) => error)).toEqual([0, ERROR.noNode, 0, 0]);
  });
});

it.each<[string, RawRequest]>([
  ['multiRead', r.multiRead(...Array<RawRequest>(1_000).fill(r.getData('')))],
  ['multi', r.multi(...Array<RawRequest>(1_000).fill(r.check('/')))],
  ['setWatches', r.setWatches(ZXID_ZERO, { data: Array<string>(4_000).fill('') })],
])('counts the decoded size of a waiting %s against the memory limit', async (_name, request) => {
  const host = new MemoryHost({ bufferedBytesMax: 100_000 });
  const { client } = await host.connect();
  host.commitsAtOnce = false;
  void sendAll(client, [r.create('/a'), request]);
  await host.settle();
  expect(host.lines).toMatchObject([{ event: 'zookeeper_connection_dropped' }]);
});
