// Tests for when a follower applies a commit that arrives before its own disk write has finished.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { TextList } from '../testing/sample-state-machine.ts';
import { ConsensusNode } from './consensus-node.ts';
import { systemClock } from './system-clock.ts';
import { LIGHT_WRITES_MAX } from './turn-scheduler.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['at once under a light load', LIGHT_WRITES_MAX, true],
  ['later under load, so that its ack goes first', LIGHT_WRITES_MAX + 1, false],
])('a follower whose disk is busy applies a commit %s', async (_, writes, isApplied) => {
  const network = new LoopbackNetwork();
  const voters = [1, 2, 3];
  let isTicking = true;
  const members = voters.map((id) => {
    const logStore = new MemoryLogStore();
    const node = new ConsensusNode({
      id,
      voters,
      logStore,
      stateMachine: new TextList(),
      transport: network.transport(id),
      clock: { ...systemClock, every: (ms, tick) => systemClock.every(ms, () => isTicking && tick()) },
      random: () => 0.5,
      onFatal: (error) => expect.unreachable(error.message),
    });
    return { node, logStore };
  });
  for (const { node } of members) await node.start();
  await vi.advanceTimersByTimeAsync(500);
  const leader = members.find(({ node }) => node.status.role === 'leading')!.node;
  const follower = members.find(({ node }) => node !== leader)!;
  const before = leader.status.applied.counter;

  // A tick would apply the commit too.
  isTicking = false;
  follower.logStore.write = () => new Promise(() => undefined);
  for (let count = 0; count < writes; count++) leader.propose(Uint8Array.of(1), () => undefined);
  await vi.advanceTimersByTimeAsync(50);
  expect(leader.status.applied.counter).toBe(before + writes);
  expect(follower.node.status.applied.counter).toBe(isApplied ? before + writes : before);
});
