import { buffer } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import { ZXID_ZERO, type Zxid } from '../../core/zxid.ts';
import { LoopbackNetwork } from '../../memory/loopback-network.ts';
import { MemoryLogStore } from '../../memory/memory-log-store.ts';
import { SnapshotPacer } from './snapshot-pacer.ts';
import type { PeerTransport, SnapshotReader } from '../ports.ts';
import { SnapshotBacklog } from './snapshot-backlog.ts';
import { Snapshots, type SnapshotsOptions } from './snapshots.ts';
import { TestClock } from '../../testing/test-clock.ts';

const at = (counter: number): Zxid => ({ epoch: 1, counter });
const backlogOf = (clock: TestClock) =>
  new SnapshotBacklog({ clock, bytesMax: 1_000, delayMs: 100, onFull: vi.fn(), onDrained: vi.fn() });

/**
 * Creates `Snapshots` over a state of two chunks. The test controls how much of the log is durable.
 */
function makeSnapshots(store: MemoryLogStore = new MemoryLogStore(), options: Partial<SnapshotsOptions> = {}) {
  const disk = { durable: at(3) };
  const failures: Error[] = [];
  const reported: boolean[] = [];
  const clock = new TestClock();
  const snapshots = new Snapshots({
    stateMachine: {
      apply: () => [],
      snapshot: () => [Uint8Array.of(1), Uint8Array.of(2)][Symbol.iterator](),
      restore: () => Promise.resolve(),
    },
    logStore: store,
    transport: new LoopbackNetwork().transport(1),
    clock,
    random: () => 0,
    pacer: new SnapshotPacer({ clock, bytesPerSecond: 1 << 20, logBytes: () => store.bytesSinceSnapshot }),
    everyBytes: 0,
    backlog: backlogOf(clock),
    replayEnd: () => ZXID_ZERO,
    applied: () => at(5),
    memberList: () => undefined,
    durable: () => disk.durable,
    isSynchronising: () => false,
    onProgress: () => undefined,
    onSent: () => undefined,
    onRoom: () => reported.push(snapshots.isOutOfSpace),
    onFatal: (error) => failures.push(error),
    ...options,
  });
  return { snapshots, disk, failures, store, clock, reported };
}

async function turns(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
}

describe('an unsaved snapshot', () => {
  it('has the state without the disk, and delays other snapshots until it is closed', async () => {
    const { snapshots, disk } = makeSnapshots();
    disk.durable = at(5);
    const unsaved = (await snapshots.openUnsaved(vi.fn()))!;
    const taken = snapshots.takeNow(vi.fn());
    snapshots.takeIfDue();
    expect([unsaved.zxid, [...(await buffer(unsaved.chunks))]]).toEqual([at(5), [1, 2]]);
    expect(snapshots.newest).toBeUndefined();
    await unsaved.close();
    await taken;
    expect(snapshots.newest).toEqual(at(5));
  });

  it('fails instead of delaying a later state, and does not begin until that is restored', async () => {
    const { snapshots } = makeSnapshots();
    const unsaved = (await snapshots.openUnsaved(vi.fn()))!;
    await snapshots.supersede(at(9));
    await expect(buffer(unsaved.chunks)).rejects.toThrow('cancelled');
    expect(await snapshots.openUnsaved(vi.fn())).toBeUndefined();
  });
});

describe('a snapshot', () => {
  it('starts at once while the disk lags, but is published only once the log is durable', async () => {
    const { snapshots, disk, store } = makeSnapshots();
    snapshots.takeIfDue();
    await turns();
    snapshots.takeIfDue();
    await turns();
    expect(await store.openSnapshot()).toBeUndefined();
    expect(snapshots.newest).toBeUndefined();
    disk.durable = at(5);
    snapshots.takeIfDue();
    await turns();
    expect(snapshots.newest).toEqual(at(5));
    expect((await store.openSnapshot())?.zxid).toEqual(at(5));
  });

  it('that is waiting for the log to be durable is dropped by abandon()', async () => {
    const { snapshots, disk, failures, store } = makeSnapshots();
    snapshots.takeIfDue();
    await turns();
    await snapshots.abandon();
    disk.durable = at(5);
    await turns();
    expect(await store.openSnapshot()).toBeUndefined();
    expect(failures).toEqual([]);
  });

  it('has the zxid of its start, although more is applied while it waits for the log', async () => {
    let applied = at(5);
    const { snapshots, disk, store } = makeSnapshots(undefined, { applied: () => applied });
    snapshots.takeIfDue();
    await turns();
    [applied, disk.durable] = [at(7), at(5)];
    snapshots.takeIfDue();
    await turns();
    expect([snapshots.newest, (await store.openSnapshot())?.zxid]).toEqual([at(5), at(5)]);
  });

  it('neither continues nor begins while a later one is restored', async () => {
    const { snapshots, disk, failures, store } = makeSnapshots();
    snapshots.takeIfDue();
    await snapshots.supersede(at(9));
    disk.durable = at(9);
    snapshots.takeIfDue();
    await snapshots.takeNow(() => undefined);
    expect(await store.openSnapshot()).toBeUndefined();
    expect(failures).toEqual([]);
  });

  it('that fails on a full disk is reported once, and retried after 30 seconds', async () => {
    class Full extends MemoryLogStore {
      tries = 0;
      isFull = true;

      override saveSnapshot(...args: Parameters<MemoryLogStore['saveSnapshot']>): Promise<void> {
        this.tries += 1;
        if (!this.isFull) return super.saveSnapshot(...args);
        return Promise.reject(Object.assign(new Error('full'), { code: 'DISK_FULL' }));
      }
    }
    const store = new Full();
    const { snapshots, disk, failures, clock, reported } = makeSnapshots(store);
    disk.durable = at(5);
    const goOn = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += 1_000) {
        clock.nowMs += 1_000;
        snapshots.takeIfDue();
        await turns();
      }
    };
    await goOn(25_000);
    expect(store.tries).toBe(1);
    await goOn(40_000);
    expect(store.tries).toBe(3);
    expect(reported).toEqual([true]);
    store.isFull = false;
    await goOn(31_000);
    expect(reported).toEqual([true, false]);
    expect(snapshots.newest).toEqual(at(5));
    expect(failures).toEqual([]);
  });

  it('that is superseded by one from the leader is dropped without a fatal error', async () => {
    class Overtaken extends MemoryLogStore {
      override saveSnapshot(): Promise<void> {
        return Promise.reject(Object.assign(new Error('overtaken'), { code: 'SNAPSHOT_OVERTAKEN' }));
      }
    }
    const { snapshots, failures } = makeSnapshots(new Overtaken());
    snapshots.takeIfDue();
    await turns();
    expect(failures).toEqual([]);
    expect(snapshots.newest ?? ZXID_ZERO).toEqual(ZXID_ZERO);
  });
});

/**
 * A log store whose `bytesSinceSnapshot` the test sets, and which counts snapshots and their
 * chunks.
 */
class LogOf extends MemoryLogStore {
  bytes = 0;
  /** The number of chunks that the store has read, across all snapshots. */
  chunks = 0;
  saved = 0;

  override get bytesSinceSnapshot(): number {
    return this.bytes;
  }

  override async saveSnapshot(zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const counted = async function* (store: LogOf): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks) {
        store.chunks += 1;
        yield chunk;
      }
    };
    await super.saveSnapshot(zxid, counted(this));
    this.saved += 1;
    this.bytes = 0;
  }
}

const KIB = 1024;

/** Creates `Snapshots` over a state of 100 chunks of 10 KiB, with a rate limit of 1 MiB/s. */
function makePaced(options: { readonly random?: () => number } = {}) {
  const clock = new TestClock();
  const store = new LogOf();
  const applied = { counter: 1 };
  const sent = { chunks: 0 };
  const applier = { extraBytes: 0, replayEnd: 0 };
  const learner = { isSynchronised: false };
  const transport: Pick<PeerTransport, 'sendSnapshot'> = {
    sendSnapshot: async (_to: number, _attempt: number, snapshot: SnapshotReader) => {
      for await (const _ of snapshot.chunks) sent.chunks += 1;
    },
  };
  const snapshots = new Snapshots({
    stateMachine: {
      apply: () => [],
      snapshot: () => {
        const chunks = Array.from({ length: 100 }, () => new Uint8Array(10 * KIB))[Symbol.iterator]();
        return Object.defineProperty(chunks, 'extraBytes', { get: () => applier.extraBytes });
      },
      restore: () => Promise.resolve(),
    },
    logStore: store,
    transport: Object.assign(new LoopbackNetwork().transport(1), transport),
    clock,
    random: options.random ?? ((): number => 0),
    // The log grows by one byte per millisecond, so the pacer never considers it idle.
    pacer: new SnapshotPacer({ clock, bytesPerSecond: 1 << 20, logBytes: () => clock.nowMs }),
    everyBytes: 1_000,
    backlog: backlogOf(clock),
    replayEnd: () => at(applier.replayEnd),
    applied: () => at(applied.counter),
    memberList: () => undefined,
    durable: () => at(applied.counter),
    isSynchronising: () => !learner.isSynchronised,
    onProgress: () => undefined,
    onSent: () => undefined,
    onRoom: () => undefined,
    onFatal: (error) => expect.unreachable(error.message),
  });
  /** Sets the size of the log since the last snapshot, and checks whether a snapshot is due. */
  const grow = (bytes: number): void => {
    applied.counter += 1;
    store.bytes = bytes;
    snapshots.takeIfDue();
  };
  return { snapshots, clock, store, sent, learner, applier, grow };
}

describe('the snapshot rate limit', () => {
  it('the rate limit applies while a snapshot is saved', async () => {
    const { clock, store, grow } = makePaced();
    grow(1_000);
    await clock.pass(100);
    expect(store.chunks).toBeGreaterThanOrEqual(10);
    expect(store.chunks).toBeLessThanOrEqual(15);
    await clock.pass(1_000);
    expect(store.saved).toBe(1);
  });

  it('the rate limit applies while a snapshot is sent', async () => {
    const { snapshots, clock, sent, grow } = makePaced();
    grow(1_000);
    await clock.pass(1_100);
    snapshots.send(2, 1);
    await clock.pass(100);
    // `MemoryLogStore` reads a snapshot in chunks of 64 KiB.
    expect(sent.chunks).toBeGreaterThanOrEqual(1);
    expect(sent.chunks).toBeLessThanOrEqual(3);
    await clock.pass(1_000);
    expect(sent.chunks).toBe(16);
  });

  it('the rate limit does not delay abandoning a snapshot', async () => {
    const { snapshots, clock, store, grow } = makePaced();
    grow(1_000);
    await clock.pass(10);
    await snapshots.abandon();
    expect(store.saved).toBe(0);
  });
});

describe('the next snapshot', () => {
  it('is due once the log reaches the threshold, or up to 30% earlier at random', async () => {
    for (const [draw, bytes] of [
      [0, 1_000],
      [0.5, 850],
      [0.999, 701],
    ] as const) {
      const { clock, store, grow } = makePaced({ random: () => draw });
      grow(bytes - 1);
      await clock.pass(1_200);
      expect(store.saved).toBe(0);
      grow(bytes);
      await clock.pass(1_200);
      expect(store.saved).toBe(1);
    }
  });

  it('of a large state is due only once the log reaches half the size of the last one', async () => {
    const { snapshots, clock, store, grow } = makePaced();
    grow(1_000);
    await clock.pass(1_200);
    expect(store.saved).toBe(1);
    grow(500 * KIB - 1);
    await clock.pass(1_200);
    expect(store.saved).toBe(1);
    grow(500 * KIB);
    await clock.pass(1_200);
    expect(store.saved).toBe(2);
    snapshots.newestBytes = 2_000 * KIB;
    grow(1_000 * KIB - 1);
    await clock.pass(1_200);
    expect(store.saved).toBe(2);
  });

  it('is delayed while a learner receives the current one, up to four times the threshold', async () => {
    const { snapshots, clock, store, grow } = makePaced();
    grow(1_000);
    await clock.pass(1_200);
    snapshots.newestBytes = 0;
    snapshots.send(2, 1);
    await clock.pass(5);
    grow(3_999);
    await clock.pass(5);
    expect(store.chunks).toBe(100);
    grow(4_000);
    await clock.pass(1);
    expect(store.chunks).toBeGreaterThan(100);
  });

  it('is not published until a learner that receives the current one is synchronized', async () => {
    const { snapshots, clock, store, sent, learner, grow } = makePaced();
    grow(1_000);
    await clock.pass(1_200);
    expect(store.saved).toBe(1);
    snapshots.newestBytes = 0;
    grow(1_000);
    await clock.pass(850);
    expect(store.saved).toBe(1);
    snapshots.send(2, 1);
    await clock.pass(2_500);
    expect(sent.chunks).toBe(16);
    snapshots.takeIfDue();
    await clock.pass(100);
    expect(store.saved).toBe(1);
    learner.isSynchronised = true;
    snapshots.takeIfDue();
    await clock.pass(100);
    expect(store.saved).toBe(2);
  });
});

describe('a snapshot whose values are overwritten', () => {
  it('ignores the rate limit', async () => {
    const { store, applier, grow } = makePaced();
    applier.extraBytes = 500;
    grow(1_000);
    await turns();
    expect(store.saved).toBe(1);
  });

  it('waits for a later replay too', async () => {
    const { store, applier, grow } = makePaced();
    applier.extraBytes = 500;
    for (const replayEnd of [0, 9]) {
      applier.replayEnd = replayEnd;
      grow(1_000 * KIB);
      await turns();
      expect(store.saved).toBe(1);
    }
  });

  it('starts after the replay that was under way when it became due', async () => {
    const { clock, store, applier, grow } = makePaced();
    applier.replayEnd = 3;
    grow(1_000);
    await clock.pass(10);
    expect(store.chunks).toBe(0);
    applier.replayEnd = 9;
    grow(1_000);
    await clock.pass(10);
    expect(store.chunks).toBeGreaterThan(0);
  });
});

describe('a snapshot on request', () => {
  it('is cut after the one in progress, and is not saved twice for one zxid', async () => {
    let applied = at(2);
    const { snapshots, store } = makeSnapshots(undefined, { applied: () => applied });
    const save = vi.spyOn(store, 'saveSnapshot');
    const newestAtCuts: unknown[] = [];
    snapshots.takeIfDue();
    applied = at(3);
    for (let n = 0; n < 2; n++) await snapshots.takeNow(() => newestAtCuts.push(snapshots.newest));
    await snapshots.supersede(at(1));
    expect([newestAtCuts, save.mock.calls.length, snapshots.newest]).toEqual([[at(2), at(3)], 2, at(3)]);
  });

  it('is not cut while the state is being replaced, but afterwards', async () => {
    const { snapshots, disk } = makeSnapshots();
    const onCut = vi.fn();
    snapshots.takeIfDue();
    await Promise.all([snapshots.abandon(), snapshots.takeNow(onCut)]);
    expect(onCut).not.toHaveBeenCalled();
    disk.durable = at(5);
    await snapshots.takeNow(onCut);
    expect(snapshots.newest).toEqual(at(5));
  });

  it.each([
    [{ code: 'DISK_FULL' }, 1, 0],
    [{ code: 'DISK_FAILED' }, 2, 2],
    ['a text', 2, 2],
    [null, 2, 2],
  ])('that fails with %j twice is begun and ended %i times, with %i fatal errors', async (error, times, fatal) => {
    const backlog = backlogOf(new TestClock());
    const end = vi.spyOn(backlog, 'end');
    const { snapshots, store, failures } = makeSnapshots(undefined, { backlog });
    vi.spyOn(store, 'saveSnapshot').mockRejectedValue(error);
    for (let n = 0; n < 2; n++) await snapshots.takeNow(vi.fn());
    expect([end.mock.calls.length, failures.length]).toEqual([times, fatal]);
  });
});

describe('a transfer', () => {
  function withTransfer(sendSnapshot: PeerTransport['sendSnapshot'], applied: () => Zxid) {
    const [store, events] = [new MemoryLogStore(), [] as string[]];
    const open = store.openSnapshot.bind(store);
    const close = () => turns().then(() => void events.push('closed'));
    store.openSnapshot = () => open().then((reader) => reader && { ...reader, close });
    const { snapshots } = makeSnapshots(store, {
      applied,
      everyBytes: 1_000,
      transport: Object.assign(new LoopbackNetwork().transport(1), { sendSnapshot }),
      onSent: (_to, _attempt, zxid) => events.push(`sent ${zxid?.counter}`),
    });
    return { snapshots, store, events };
  }
  const untilAborted: PeerTransport['sendSnapshot'] = (_to, _attempt, _reader, signal) =>
    new Promise((_, reject) => signal.addEventListener('abort', reject));

  it.each([
    ['takes a snapshot if there is none', vi.fn(), at(3), ['closed', 'sent 3']],
    ['fails if there is no state', vi.fn(), ZXID_ZERO, ['sent undefined']],
    ['is aborted by a stop, which waits for its end', untilAborted, at(3), ['closed', 'sent undefined']],
  ])('%s', async (_, send, applied, expected) => {
    const { snapshots, events } = withTransfer(send, () => applied);
    snapshots.send(2, 1);
    await turns();
    await snapshots.stop();
    expect(events).toEqual(expected);
  });

  it('reports the snapshot that it has sent, although a newer one was taken meanwhile', async () => {
    let applied = at(2);
    let finish!: () => void;
    const { snapshots, events } = withTransfer(
      () => new Promise((resolve) => (finish = resolve)),
      () => applied,
    );
    snapshots.send(2, 1);
    await turns();
    applied = at(3);
    // This ends the delay for the learner, which the core has dropped.
    snapshots.takeIfDue();
    await snapshots.takeNow(vi.fn());
    finish();
    await snapshots.stop();
    expect([snapshots.newest, events]).toEqual([at(3), ['closed', 'sent 2']]);
  });

  it('waits for a snapshot that is being published, which purges the log after the older one', async () => {
    let applied = at(2);
    const { snapshots, store, events } = withTransfer(vi.fn(), () => applied);
    await snapshots.takeNow(vi.fn());
    const save = store.saveSnapshot.bind(store);
    store.saveSnapshot = async (zxid, chunks) => {
      const bytes = await buffer(chunks as AsyncIterable<Uint8Array>);
      snapshots.send(2, 1);
      await turns();
      await save(zxid, [bytes]);
    };
    applied = at(3);
    await snapshots.takeNow(vi.fn());
    await snapshots.stop();
    expect(events).toEqual(['closed', 'sent 3']);
  });
});
