// @module-tag stepped-clock
import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { endOf, type Block } from '../core/block.ts';
import { formatZxid } from '../core/zxid.ts';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { ConsensusNode } from './consensus-node.ts';
import type { NodeStatus } from './node-status.ts';
import { splitOperations } from './block-payload-codec.ts';
import type { ProposalOutcome } from './proposal/pending-writes.ts';
import type { PeerTransport, StateMachine } from './ports.ts';
import { systemClock } from './system-clock.ts';
import type { WorkEstimate } from './apply-work-budget.ts';

/** The CPU time that the test's state machines pretend to have used, in milliseconds. */
let busyMs = 0;

/** A state machine that appends each write to a list, and returns the list's new length. */
class ListMachine implements StateMachine<number> {
  list: string[] = [];
  /** The number of writes that were applied with `resultsWanted` false. */
  unwanted = 0;
  /** How far each applied block advances the clock. */
  busyMs = 0;

  apply(block: Block, resultsWanted: boolean): readonly number[] {
    busyMs += this.busyMs;
    if (!resultsWanted) this.unwanted += block.count;
    return splitOperations(block.payload).map((operation) => this.list.push(new TextDecoder().decode(operation)));
  }

  *snapshot(): IterableIterator<Uint8Array> {
    const bytes = new TextEncoder().encode(JSON.stringify(this.list));
    for (let at = 0; at < bytes.length; at += 100) yield bytes.subarray(at, at + 100);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let text = '';
    for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
    this.list = JSON.parse(text) as string[];
  }
}

/** A log store that can read snapshots slowly and stall writes, and counts installed snapshots. */
class SlowStore extends MemoryLogStore {
  isSlow = false;
  isFull = false;
  installs = 0;
  failure: Error | undefined;
  /** While this is set, a write stalls until the test calls this function. */
  answer: (() => void) | undefined;

  override async write(...args: Parameters<MemoryLogStore['write']>): Promise<void> {
    if (this.isFull) throw Object.assign(new Error('no space'), { code: 'DISK_FULL' });
    await super.write(...args);
    if (this.answer !== undefined) await new Promise<void>((resolve) => (this.answer = resolve));
  }

  override async openSnapshot() {
    const reader = await super.openSnapshot();
    return reader === undefined || !this.isSlow ? reader : { ...reader, chunks: slowly(reader.chunks) };
  }

  override installSnapshot(...args: Parameters<MemoryLogStore['installSnapshot']>): Promise<void> {
    this.installs += 1;
    return super.installSnapshot(...args);
  }
}

async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += 100) {
      await new Promise((resolve) => setTimeout(resolve, 2));
      yield chunk.subarray(at, at + 100);
    }
  }
}

interface Member {
  readonly transport: PeerTransport;
  readonly node: ConsensusNode<number>;
  readonly machine: ListMachine;
  readonly failures: Error[];
}

class Cluster {
  readonly network = new LoopbackNetwork();
  readonly members = new Map<number, Member>();
  readonly stores = new Map<number, SlowStore>();
  isTicking = true;
  pendingBytesMax = 64 << 20;
  work: WorkEstimate | undefined;
  readonly #size: number;

  constructor(size: number) {
    this.#size = size;
    for (let id = 1; id <= size; id++) this.stores.set(id, new SlowStore({ retainBytes: 2_000 }));
  }

  async start(id: number, blockMs = 0): Promise<Member> {
    const machine = new ListMachine();
    machine.busyMs = blockMs;
    const failures: Error[] = [];
    const transport = this.network.transport(id);
    const node = new ConsensusNode<number>({
      id,
      voters: Array.from({ length: this.#size }, (_, index) => index + 1),
      logStore: this.stores.get(id)!,
      transport,
      stateMachine: machine,
      clock: {
        ...systemClock,
        monotonicMs: () => performance.now() + busyMs,
        every: (periodMs, tick) => systemClock.every(periodMs, () => void (this.isTicking && tick())),
      },
      random: Math.random,
      work: this.work,
      timing: { tickMs: 5, heartbeatMs: 20, electionTimeoutMs: 150, syncTimeoutMs: 500, settleMs: 10 },
      limits: { snapshotEveryBytes: 20_000, windowBytes: 5_000, pendingBytesMax: this.pendingBytesMax },
      onFatal: (error) => failures.push(error),
    });
    const member = { node, machine, failures, transport };
    this.members.set(id, member);
    await node.start();
    return member;
  }

  async startAll(): Promise<void> {
    for (let id = 1; id <= this.#size; id++) await this.start(id);
  }

  async leader(except?: number): Promise<{ id: number; member: Member }> {
    return vi.waitFor(
      () => {
        for (const [id, member] of this.members) {
          const { role, serving } = member.node.status;
          if (id !== except && role === 'leading' && serving) return { id, member };
        }
        throw new Error('nobody leads');
      },
      { timeout: 60_000, interval: 5 },
    );
  }

  async stop(): Promise<void> {
    for (const { node } of this.members.values()) await node.stop({ graceful: false });
    for (const { failures } of this.members.values()) expect(failures).toEqual([]);
  }
}

let cluster: Cluster;

afterEach(() => cluster.stop());

function write(member: Member, text: string): Promise<ProposalOutcome<number>> {
  return new Promise((resolve) => member.node.propose(new TextEncoder().encode(text), resolve));
}

/** Downstream work that is congested until the test lets it proceed. */
function congestion() {
  const tasks = new Set<() => void>();
  const downstream = {
    isCongested: true,
    wait: (task: () => void) => void tasks.add(task),
    end: () => {
      downstream.isCongested = false;
      for (const task of tasks) task();
    },
    untilAwaited: () => vi.waitFor(() => expect(tasks.size).toBe(1), { timeout: 60_000, interval: 5 }),
  };
  return downstream;
}

function barrier(member: Member): Promise<string | undefined> {
  return new Promise((resolve) => member.node.readBarrier(resolve));
}

async function allEqual(all: Iterable<Member>, length: number, timeoutMs = 60_000): Promise<void> {
  const members = [...all];
  await vi.waitFor(
    () => {
      for (const { machine } of members) expect(machine.list.length).toBe(length);
    },
    { timeout: timeoutMs, interval: 5 },
  );
  const lists = members.map(({ machine }) => machine.list.join());
  expect(new Set(lists).size).toBe(1);
}

it('a graceful stop reports the results of committed writes that take many turns', async () => {
  cluster = new Cluster(3);
  cluster.work = { blockMax: 1, of: () => 1 };
  await cluster.startAll();
  const { member } = await cluster.leader();
  await write(member, 'first');
  member.machine.busyMs = 60;
  const outcomes = Array.from({ length: 30 }, () => write(member, 'x'));
  await outcomes[0];
  await member.node.stop({ timeoutMs: 60_000 });
  expect(new Set((await Promise.all(outcomes)).map(({ kind }) => kind))).toEqual(new Set(['applied']));
});

describe('writes that wait in the queue for the work before them', () => {
  async function fullWindow() {
    cluster = new Cluster(3);
    cluster.work = { blockMax: 1, of: (_operation, max) => max };
    await cluster.startAll();
    const { id, member } = await cluster.leader();
    await write(member, 'first');
    const outcomes = Array.from({ length: 200 }, () => write(member, 'x'));
    await outcomes[0];
    return { id, member, outcomes };
  }

  it.each(['transferLeadership', 'stop'] as const)('are applied before %s', async (call) => {
    const { member, outcomes } = await fullWindow();
    await (call === 'stop' ? member.node.stop({ timeoutMs: 60_000 }) : member.node.transferLeadership());
    expect(new Set((await Promise.all(outcomes)).map(({ kind }) => kind))).toEqual(new Set(['applied']));
  });

  it('have all ended when the loss of leadership is announced', async () => {
    const { id, member } = await fullWindow();
    let open = 100;
    for (let count = 0; count < 100; count++) member.node.propose(Uint8Array.of(1), () => open--);
    const openAtLoss = new Promise((resolve) => member.node.onStatus(({ serving }) => serving || resolve(open)));
    for (const [peer, { node }] of cluster.members) if (peer !== id) void node.stop({ graceful: false });
    expect(await openAtLoss).toBe(0);
  });
});

it('a leader proposes a bounded amount of work ahead of its state', { tags: 'slow' }, async () => {
  cluster = new Cluster(3);
  cluster.work = { blockMax: 10, of: () => 5 };
  await cluster.startAll();
  const { member } = await cluster.leader();
  await write(member, 'first');
  cluster.isTicking = false;
  let aheadMax = 0;
  const outcomes = Array.from({ length: 1_000 }, async () => {
    const outcome = await write(member, 'x');
    const { lastLogged, applied } = member.node.status;
    aheadMax = Math.max(aheadMax, lastLogged.counter - applied.counter);
    return outcome;
  });
  member.machine.busyMs = 10;
  expect(await Promise.all(outcomes)).toEqual(outcomes.map((_, index) => ({ kind: 'applied', result: index + 2 })));
  // That is 32 blocks of two writes.
  expect(aheadMax).toBeLessThanOrEqual(64);
  expect(aheadMax).toBeGreaterThan(32);
});

describe('a burst that a quorum cannot take at once', () => {
  async function burst() {
    cluster = new Cluster(3);
    await cluster.startAll();
    const { id, member } = await cluster.leader();
    await write(member, 'first');
    const start = () => Promise.all(Array.from({ length: 4 }, () => write(member, 'x'.repeat(600_000))));
    return { id, start };
  }

  it('is applied in order, without waiting for a tick', async () => {
    const { start } = await burst();
    cluster.isTicking = false;
    expect(await start()).toEqual([2, 3, 4, 5].map((result) => ({ kind: 'applied', result })));
  });

  it('is refused from the first write without a zxid, if the leader loses its quorum', async () => {
    const { id, start } = await burst();
    cluster.isTicking = false;
    for (const [peer, { node }] of cluster.members) if (peer !== id) await node.stop({ graceful: false });
    const outcomes = start();
    await vi.waitFor(() => {
      const { lastLogged, committed } = cluster.members.get(id)!.node.status;
      expect(lastLogged).not.toEqual(committed);
    });
    cluster.isTicking = true;
    expect((await outcomes).map(({ kind }) => kind)).toEqual(['unknown', 'refused', 'refused', 'refused']);
  });
});

describe.each([1, 2, 3, 5])('a cluster of %i servers', (size) => {
  it('elects a leader, and applies all writes in the same order on every server', async () => {
    cluster = new Cluster(size);
    await cluster.startAll();
    const { member } = await cluster.leader();
    const outcomes = await Promise.all(Array.from({ length: 500 }, (_, i) => write(member, `w${i}`)));
    expect(outcomes.map((outcome) => outcome.kind === 'applied' && outcome.result)).toEqual(
      Array.from({ length: 500 }, (_, i) => i + 1),
    );
    await allEqual(cluster.members.values(), 500);
    // Only the leader has callers that wait for results.
    for (const { machine } of cluster.members.values())
      expect(machine.unwanted).toBe(machine === member.machine ? 0 : 500);
  });

  it('passes a read barrier on any server only after all acknowledged writes are applied', async () => {
    cluster = new Cluster(size);
    await cluster.startAll();
    const { member } = await cluster.leader();
    for (let i = 1; i <= 20; i++) {
      await write(member, `w${i}`);
      for (const other of cluster.members.values()) {
        await vi.waitFor(async () => expect(await barrier(other)).toBeUndefined(), { timeout: 60_000, interval: 5 });
        expect(other.machine.list.length).toBe(i);
      }
    }
  });
});

describe('a cluster of three servers', () => {
  it('replaces an isolated leader, which then serves neither writes nor reads', async () => {
    cluster = new Cluster(3);
    await cluster.startAll();
    let first = await cluster.leader();
    const isApplied = async (): Promise<boolean> => (await write(first.member, 'a')).kind === 'applied';
    // The first leader may be replaced early. The test needs one that leads when it is cut off.
    while (!(await isApplied()) || first.member.node.status.role !== 'leading') first = await cluster.leader();
    // A tick between the cut and the proposal would make the leader step down and refuse the write.
    cluster.isTicking = false;
    await nextIteration();
    cluster.network.isolate(first.id);
    const lost = write(first.member, 'lost?');
    await nextIteration();
    cluster.isTicking = true;
    const second = await cluster.leader(first.id);
    expect((await write(second.member, 'b')).kind).toBe('applied');
    expect((await lost).kind).toBe('unknown');
    expect(await barrier(first.member)).toBe('noQuorum');
    const expected = [...second.member.machine.list];
    expect([expected[0], expected.at(-1), expected.includes('lost?')]).toEqual(['a', 'b', false]);
    cluster.network.mendAll();
    await allEqual(cluster.members.values(), expected.length);
    expect(first.member.machine.list).toEqual(expected);
  });

  it('catches up a slightly lagging server by DIFF, and a far lagging one by SNAP', async () => {
    cluster = new Cluster(3);
    await cluster.startAll();
    const { id, member } = await cluster.leader();
    const [near, far] = [1, 2, 3].filter((other) => other !== id) as [number, number];
    for (const [away, count] of [
      [near, 3],
      [far, 400],
    ] as const) {
      await cluster.members.get(away)!.node.stop({ graceful: false });
      const before = member.machine.list.length;
      for (let i = 0; i < count; i++) await write(member, `${away}-${i}-${'x'.repeat(200)}`);
      await cluster.start(away);
      await allEqual(cluster.members.values(), before + count);
    }
    const leaderSnapshot = member.node.status.snapshotZxid;
    expect(leaderSnapshot).toBeDefined();
  });

  it(
    'completes a snapshot transfer that takes several times the synchronization timeout',
    { tags: 'slow' },
    async () => {
      cluster = new Cluster(3);
      await cluster.startAll();
      const { id, member } = await cluster.leader();
      const far = [1, 2, 3].find((other) => other !== id)!;
      await cluster.members.get(far)!.node.stop({ graceful: false });
      for (let i = 0; i < 400; i++) await write(member, `${i}-${'x'.repeat(200)}`);
      for (const store of cluster.stores.values()) store.isSlow = true;
      const beganMs = performance.now();
      await cluster.start(far);
      await allEqual(cluster.members.values(), 400);
      expect(performance.now() - beganMs).toBeGreaterThan(1_000);
      // One attempt is enough, because a slow transfer does not time out while it makes progress.
      expect(cluster.stores.get(far)!.installs).toBe(1);
    },
  );

  it('applies committed writes on a follower whose disk is stalled, and acks when it resumes', async () => {
    cluster = new Cluster(3);
    await cluster.startAll();
    const { id, member } = await cluster.leader();
    await write(member, 'first');
    const [slowId] = [1, 2, 3].filter((other) => other !== id) as [number];
    const slow = cluster.members.get(slowId)!;
    await allEqual(cluster.members.values(), 1);
    const store = cluster.stores.get(slowId)!;
    store.answer = () => undefined;
    await write(member, 'second');
    await write(member, 'third');
    // The follower's disk is stalled, but it still applies the writes that the other servers have
    // committed. Its acks follow when the disk resumes.
    await allEqual([slow], 3);
    expect(await barrier(slow)).toBeUndefined();
    const durable = (): string => formatZxid(slow.node.status.durable);
    expect(durable()).not.toBe(formatZxid(member.node.status.durable));
    const { answer } = store;
    store.answer = undefined;
    answer?.();
    await vi.waitFor(() => expect(durable()).toBe(formatZxid(member.node.status.durable)), { timeout: 60_000 });
  });

  it('loses no acknowledged write when the leader shuts down gracefully', async () => {
    cluster = new Cluster(3);
    await cluster.startAll();
    const first = await cluster.leader();
    const writes = Array.from({ length: 50 }, (_, i) => write(first.member, `w${i}`));
    await nextIteration();
    await first.member.node.stop();
    const applied = (await Promise.all(writes)).filter((outcome) => outcome.kind === 'applied').length;
    expect(applied).toBe(50);
    cluster.members.delete(first.id);
    const second = await cluster.leader();
    expect(second.member.machine.list.length).toBe(50);
  });

  it('keeps all writes when all servers stop at once and restart', async () => {
    cluster = new Cluster(3);
    await cluster.startAll();
    const first = await cluster.leader();
    for (let i = 0; i < 30; i++) await write(first.member, `w${i}`);
    for (const { node } of cluster.members.values()) await node.stop({ graceful: false });
    await cluster.startAll();
    await cluster.leader();
    await allEqual(cluster.members.values(), 30);
  });

  it('reports caughtUp only once all previously committed writes are applied', async () => {
    cluster = new Cluster(1);
    const first = await cluster.start(1);
    await cluster.leader();
    for (let i = 0; i < 60; i++) await write(first, `w${i}`);
    await first.node.stop({ graceful: false });
    const again = await cluster.start(1, 2);
    const seen: { readonly caughtUp: boolean; readonly applied: number }[] = [];
    again.node.onStatus(({ serving, caughtUp }) => {
      if (serving) seen.push({ caughtUp, applied: again.machine.list.length });
    });
    await vi.waitFor(() => expect(again.node.status.caughtUp).toBe(true), { timeout: 60_000, interval: 1 });
    expect(again.machine.list.length).toBe(60);
    await vi.waitFor(() => expect(seen.length).toBe(2), 60_000);
    expect(seen[0]?.caughtUp).toBe(false);
    expect(seen[0]?.applied).toBeLessThan(60);
    expect(seen[1]).toEqual({ caughtUp: true, applied: 60 });
  });

  it('fails a node whose log store has failed, even if the node has nothing to write', async () => {
    cluster = new Cluster(1);
    const { node, failures } = await cluster.start(1);
    await cluster.leader();
    const failure = new Error('The disk failed while saving the cluster metadata.');
    cluster.stores.get(1)!.failure = failure;
    await vi.waitFor(() => expect(failures).toEqual([failure]), 60_000);
    expect(node.status.serving).toBe(false);
    failures.length = 0;
  });

  it("notifies a status listener once for each change of a node's status", async () => {
    cluster = new Cluster(1);
    const seen: NodeStatus[] = [];
    const member = await cluster.start(1);
    member.node.onStatus((status) => seen.push(status));
    await cluster.leader();
    await write(member, 'a');
    expect(seen.filter((status) => status.serving).length).toBe(1);
    expect(formatZxid(endOf({ epoch: 1, firstCounter: 1, count: 1 } as Block))).toBe('0x100000001');
    expect(formatZxid(member.node.status.applied)).toBe('0x100000001');
  });
});

describe('a leader whose disk is full', () => {
  it(
    'commits on the other disks until its unwritten log reaches the limit, and steps down',
    { tags: 'slow' },
    async () => {
      cluster = new Cluster(3);
      cluster.pendingBytesMax = 2_500;
      await cluster.startAll();
      const { id, member } = await cluster.leader();
      await write(member, 'first');
      await allEqual(cluster.members.values(), 1);
      cluster.stores.get(id)!.isFull = true;
      for (let i = 0; i < 3; i++) expect(await write(member, 'x'.repeat(1_000))).toMatchObject({ kind: 'applied' });
      expect(await write(member, 'x')).toEqual({ kind: 'refused', reason: 'overloaded' });
      await cluster.leader(id);
      expect(member.node.status.withdrawn).toBe('diskFailed');
    },
  );

  it('refuses writes and serves reads if the other disks are full too', async () => {
    cluster = new Cluster(3);
    await cluster.startAll();
    const { member } = await cluster.leader();
    for (const store of cluster.stores.values()) store.isFull = true;
    void write(member, 'waits for space');
    await expect.poll(() => member.node.status.writesRefused).toBeDefined();
    await expect.poll(() => write(member, 'x')).toEqual({ kind: 'refused', reason: 'diskFull' });
    expect(await barrier(member)).toBeUndefined();
  });
});

describe('a follower whose downstream work is congested', () => {
  async function congest(size: number) {
    cluster = new Cluster(size);
    await cluster.startAll();
    const { id, member: leader } = await cluster.leader();
    const follower = cluster.members.get((id % size) + 1)!;
    await follower.node.waitForLeader();
    const downstream = congestion();
    follower.node.paceBy(downstream);
    leader.node.paceBy(congestion());
    const written = write(leader, 'a');
    await downstream.untilAwaited();
    return { leader, follower, downstream, written };
  }

  it('acknowledges only after that has proceeded, but answers heartbeats', async () => {
    const { leader, downstream, written } = await congest(2);
    for (let round = 0; round < 20; round++) expect(await barrier(leader)).toBeUndefined();
    expect(leader.machine.list).toEqual([]);
    downstream.end();
    expect(await written).toMatchObject({ kind: 'applied' });
  });

  it('delays no write that has a quorum without it, and still applies them', async () => {
    const { follower, written } = await congest(3);
    expect(await written).toMatchObject({ kind: 'applied' });
    await barrier(follower);
    expect([follower.machine.list, follower.node.status.withdrawn]).toEqual([['a'], undefined]);
  });

  it('sends no delayed acknowledgement after it has left its leader', async () => {
    const { leader, follower, downstream } = await congest(2);
    await leader.node.stop({ graceful: false });
    await vi.waitFor(() => expect(follower.node.status.role).toBe('looking'), { timeout: 60_000, interval: 5 });
    const send = vi.spyOn(follower.transport, 'send');
    downstream.end();
    expect(send).not.toHaveBeenCalled();
  });
});
