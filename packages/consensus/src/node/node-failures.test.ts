// Tests what the callers of a node see at its limits and when a port fails, under fake timers.
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { TextList } from '../testing/sample-state-machine.ts';
import { Applier } from './applier.ts';
import { ConsensusNode } from './consensus-node.ts';
import { isSameAnnouncement } from './node-status.ts';
import { DEFAULT_TIMING, type NodeOptions } from './options.ts';
import { systemClock } from './system-clock.ts';

let network: LoopbackNetwork;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const diskError = (code: string): Error => Object.assign(new Error(code), { code });

beforeEach(() => {
  vi.useFakeTimers();
  network = new LoopbackNetwork();
});
afterEach(() => void vi.useRealTimers());

function memberOf(id: number, voters: number[], options: Partial<NodeOptions<number>> = {}) {
  const [logStore, stateMachine, events] = [new MemoryLogStore({ retainBytes: 0 }), new TextList(), [] as string[]];
  const ports = { logStore, stateMachine, transport: network.transport(id), clock: systemClock, random: () => 0.5 };
  const node = new ConsensusNode({ id, voters, ...ports, onFatal: ({ message }) => events.push(message), ...options });
  return {
    ...ports,
    node,
    write: (item = 'a') =>
      node.propose(Buffer.from(item), (outcome) => events.push('reason' in outcome ? outcome.reason : outcome.kind)),
    read: () => node.readBarrier((refusal) => events.push(`read ${refusal ?? 'passed'}`)),
    /** Returns the outcomes and fatal errors since the last call. */
    after: (ms: number) => pass(ms).then(() => events.splice(0).join(', ')),
  };
}
type Member = ReturnType<typeof memberOf>;

async function start(voters: number[], options?: Partial<NodeOptions<number>>) {
  const members = voters.map((id) => memberOf(id, voters, options));
  for (const { node } of members) await node.start();
  await pass(200);
  const leader = members.find(({ node }) => node.status.role === 'leading')!;
  return { leader, members, follower: members.find((member) => member !== leader)! };
}

/** Makes the member's log writes wait until the returned function is called. */
function stall({ logStore }: Member): () => void {
  let resume!: () => void;
  const [resumed, write] = [new Promise<void>((resolve) => (resume = resolve)), logStore.write.bind(logStore)];
  logStore.write = (update) => resumed.then(() => write(update));
  return resume;
}

it.each([{ pendingBytesMax: 2_000 }, { pendingWritesMax: 2 }])('refuses the writes beyond %j', async (limits) => {
  const { leader } = await start([1], { limits });
  const state = () => `${leader.node.round} ${leader.node.pendingBytes}`;
  const resume = stall(leader);
  leader.write('a'.repeat(1_000));
  expect([state(), await leader.after(5), state()]).toEqual(['due 1000', '', 'underWay 1000']);
  leader.write('a'.repeat(1_000));
  leader.write();
  expect(state()).toBe('due 2000');
  resume();
  expect([await leader.after(5), state()]).toEqual(['overloaded, applied, applied', 'none 0']);
});

it('fills blocks up to their limit, after the first write of a new cluster', async () => {
  const { leader } = await start([1], { limits: { blockBytesMax: 4 }, firstWrite: () => Buffer.from('first') });
  const apply = vi.spyOn(leader.stateMachine, 'apply');
  for (const item of ['aa', 'bb', 'c', 'ddddd']) leader.write(item);
  await pass(5);
  expect(apply.mock.calls.map(([{ count }]) => count)).toEqual([2, 1, 1]);
  expect(leader.stateMachine.items.join(' ')).toBe('first aa bb c ddddd');
});

describe('a stop', () => {
  it('ends every request once, and closes the store only after its last write', async () => {
    const { leader } = await start([1]);
    const [resume, close] = [stall(leader), vi.spyOn(leader.logStore, 'close')];
    leader.write();
    await pass(5);
    leader.write();
    leader.read();
    const stopped = leader.node.stop({ graceful: false });
    leader.read();
    expect(await leader.after(50)).toBe('unknown, leaving, read leaving, read leaving');
    expect([close.mock.calls, leader.node.pendingBytes, leader.node.round]).toEqual([[], 0, 'none']);
    resume();
    expect([await leader.after(50), leader.stateMachine.items]).toEqual(['', []]);
    await stopped;
    await expect(leader.node.transferLeadership()).rejects.toMatchObject({ code: 'leaving' });
  });

  it.each([
    [40, 'applied'],
    [100, 'unknown'],
  ])('with a timeout of 75 ms gives a write that takes %i ms the outcome %s', async (ms, outcome) => {
    const { leader, follower } = await start([1, 2]);
    const resume = stall(follower);
    leader.write();
    await pass(5);
    const onStopped = vi.fn();
    void leader.node.stop({ timeoutMs: 75 }).then(onStopped);
    await pass(ms);
    resume();
    expect([await leader.after(20), onStopped.mock.calls.length]).toEqual([outcome, 1]);
  });

  it('of a leader passes read barriers until its pending writes are committed', async () => {
    const { leader, follower } = await start([1, 2]);
    const resume = stall(follower);
    leader.write();
    await pass(5);
    const stopped = leader.node.stop();
    leader.read();
    expect(await leader.after(20)).toBe('read passed');
    resume();
    expect(await leader.after(20)).toBe('applied');
    await stopped;
    leader.read();
    expect(await leader.after(0)).toBe('read leaving');
  });

  it('closes the store only after a snapshot has ended', async () => {
    const { leader } = await start([1]);
    leader.write();
    await pass(5);
    leader.logStore.saveSnapshot = () => new Promise((resolve) => setTimeout(resolve, 20));
    const close = vi.spyOn(leader.logStore, 'close');
    const ended = [leader.node.copySource.takeSnapshot(vi.fn()), leader.node.stop({ graceful: false })];
    await pass(10);
    expect(close).not.toHaveBeenCalled();
    await Promise.all([...ended, pass(10)]);
  });

  it('of a follower sends no ack for a write that becomes durable afterwards', async () => {
    const { leader, follower } = await start([1, 2]);
    const resume = stall(follower);
    leader.write();
    await pass(5);
    const send = vi.spyOn(follower.transport, 'send');
    const stopped = follower.node.stop({ graceful: false });
    resume();
    await Promise.all([stopped, pass(5)]);
    expect(send).not.toHaveBeenCalled();
  });
});

it('answers each read once, although it fails and is then stopped', async () => {
  const { leader, follower } = await start([1, 2]);
  leader.read();
  expect(await leader.after(10)).toBe('read passed');
  follower.transport.send = vi.fn();
  leader.read();
  await pass(5);
  Object.defineProperty(leader.logStore, 'failure', {
    get: () => {
      leader.read();
      return diskError('DISK_FAILED');
    },
  });
  expect(await leader.after(50)).toBe('read leaving, read leaving, DISK_FAILED');
  await leader.node.stop();
  expect(await leader.after(0)).toBe('');
});

it('a follower whose disk is stalled passes a barrier, without waiting for a tick', async () => {
  const { leader, follower } = await start([1, 2, 3]);
  stall(follower);
  leader.write();
  expect(await leader.after(8)).toBe('applied');
  follower.read();
  expect([await follower.after(8), follower.stateMachine.items]).toEqual(['read passed', ['a']]);
});

it('a follower names its role as the reason for a refusal, however much it has yet to write', async () => {
  const { leader, follower } = await start([1, 2, 3], { limits: { pendingBytesMax: 1_000 } });
  stall(follower);
  for (let n = 0; n < 3; n++) {
    leader.write('a'.repeat(500));
    expect(await leader.after(10)).toBe('applied');
  }
  follower.write();
  expect(await follower.after(5)).toBe('notLeader');
});

it('an idle node runs no turn between its ticks', async () => {
  const nextTurn = vi.fn((turn: () => void) => void setTimeout(turn, 1));
  await start([1], { clock: { ...systemClock, nextTurn } });
  nextTurn.mockClear();
  await pass(100);
  expect(nextTurn).toHaveBeenCalledTimes(100 / DEFAULT_TIMING.tickMs);
});

it('calls a waiter when its zxid is applied, and not before', async () => {
  const { leader } = await start([1]);
  const seen: string[][] = [];
  leader.node.whenApplied({ epoch: 1, counter: 2 }, () => seen.push([...leader.stateMachine.items]));
  for (const item of ['a', 'b', 'c']) {
    leader.write(item);
    await pass(5);
  }
  expect(seen).toEqual([['a', 'b']]);
});

it('announces a full disk, and completes the write when there is space again', async () => {
  const { leader } = await start([1]);
  const announced: unknown[] = [];
  leader.node.onStatus(({ writesRefused }) => announced.push(writesRefused));
  const write = vi.spyOn(leader.logStore, 'write').mockRejectedValue(diskError('DISK_FULL'));
  leader.write();
  await pass(50);
  leader.write();
  write.mockRestore();
  expect(await leader.after(50)).toBe('diskFull, applied');
  expect(announced).toEqual([undefined, expect.stringContaining('the disk is full'), undefined]);
});

it('announces a change of any field that its listeners rely on', () => {
  const { status } = memberOf(1, [1]).node;
  const fields = ['role', 'serving', 'caughtUp', 'epoch', 'leader', 'standing', 'members', 'appliedMembers'];
  fields.push('writesRefused', 'snapshotsRefused', 'withdrawn', 'waitsForDisk', 'leadsWithoutDisk', 'logBytes');
  expect(fields.filter((field) => isSameAnnouncement(status, { ...status, [field]: 'new' }))).toEqual(['logBytes']);
});

it('has no vote if its peers remember more of its data than it has', async () => {
  const { node } = memberOf(1, [1, 2, 3], { beforeVoting: () => Promise.resolve('lost') });
  await expect(node.transferLeadership()).rejects.toMatchObject({ code: 'noQuorum' });
  expect([node.isTakingPart, node.silentMs(2)]).toEqual([false, undefined]);
  await node.start();
  expect([node.isTakingPart, node.status]).toMatchObject([true, { standing: 'damaged', damage: 'lost' }]);
});

it('gives a backup its newest snapshot, and closes one that is malformed', async () => {
  const { leader } = await start([1]);
  const source = leader.node.copySource;
  expect(await source.openSnapshot()).toBeUndefined();
  leader.write();
  await pass(5);
  await source.takeSnapshot(vi.fn());
  expect(await text((await source.openSnapshot())!.chunks)).toBe('a\n');
  const chunks = Readable.from([Buffer.from('zkl member list\n')]);
  const reader = { ...(await source.openSnapshot())!, chunks, close: vi.fn() };
  vi.spyOn(leader.logStore, 'openSnapshot').mockResolvedValue({ ...reader, [Symbol.asyncDispose]: reader.close });
  await expect(source.openSnapshot()).rejects.toThrow('truncated');
  expect(reader.close).toHaveBeenCalledOnce();
});

it.each([
  [diskError('DISK_FAILED'), 'read leaving, DISK_FAILED', 0],
  [diskError('SNAPSHOT_DAMAGED'), 'read noQuorum', 3],
  ['a text', 'read noQuorum', 3],
  [null, 'read noQuorum', 3],
])('does nothing while it installs a snapshot, and after %s reports: %s', async (error, events, items) => {
  const { leader } = await start([1], { limits: { snapshotEveryBytes: 1, windowBytes: 1, recentBytes: 1 } });
  for (let n = 0; n < 3; n++) {
    leader.write();
    await pass(50);
  }
  const learner = memberOf(2, []);
  let fail!: (error: unknown) => void;
  vi.spyOn(learner.logStore, 'installSnapshot').mockImplementationOnce(async (_, chunks) => {
    await text(chunks);
    await new Promise((_, reject) => (fail = reject));
  });
  await learner.node.start();
  await pass(300);
  learner.read();
  expect(await learner.after(50)).toBe('');
  fail(error);
  expect([await learner.after(3_000), learner.stateMachine.items.length]).toEqual([events, items]);
  expect(learner.node.status.snapshotZxid).toEqual(items > 0 ? leader.node.status.snapshotZxid : undefined);
});

describe('a leader that is deposed', () => {
  const limits = { snapshotEveryBytes: 1, windowBytes: 1, recentBytes: 1 };

  async function writeThree(leader: Member): Promise<void> {
    for (let n = 0; n < 3; n++) {
      leader.write();
      await pass(50);
    }
  }

  it('while it sends a snapshot aborts the transfer', async () => {
    const { leader, follower } = await start([1, 2], { limits });
    await writeThree(leader);
    const send = vi.spyOn(leader.transport, 'sendSnapshot').mockReturnValue(new Promise(() => undefined));
    await memberOf(3, []).node.start();
    await pass(300);
    const [, , , signal] = send.mock.calls[0]!;
    expect(signal.aborted).toBe(false);
    await follower.node.stop({ graceful: false });
    await pass(1_000);
    expect(signal.aborted).toBe(true);
  });

  it('before it applies a committed write ends that write when a snapshot replaces it', async () => {
    const { leader, members } = await start([1, 2, 3], { limits });
    // The leader is the first to learn of the commit. From then on, its applier is stuck.
    const commitTo = vi.spyOn(Applier.prototype, 'commitTo');
    onTestFinished(() => commitTo.mockRestore());
    commitTo.mockImplementationOnce(function (this: Applier<number>) {
      this.stop();
    });
    leader.write();
    await pass(10);
    network.isolate(leader.node.status.leader!);
    expect(await leader.after(2_000)).toBe('');
    await writeThree(members.find(({ node }) => node.status.role === 'leading')!);
    network.mendAll();
    expect(await leader.after(2_000)).toBe('unknown');
  });
});

it('fails if the first write of a new cluster is not bytes', async () => {
  const member = memberOf(1, [1], { firstWrite: () => 'text' as never });
  await member.node.start();
  expect(await member.after(200)).toContain('The result of firstWrite() must be a Uint8Array');
});
