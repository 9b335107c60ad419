// Tests for how long a node tolerates a silent peer around a long write, under fake timers.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Block } from '../core/block.ts';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { TextList } from '../testing/sample-state-machine.ts';
import { ConsensusNode } from './consensus-node.ts';
import { DEFAULT_TIMING } from './options.ts';
import { systemClock } from './system-clock.ts';

const { electionTimeoutMs, tickMs } = DEFAULT_TIMING;
/** A write is one byte, which is its work. This is the least work of a long write. */
const LONG = 4;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function memberOf(id: number, network: LoopbackNetwork) {
  const [stateMachine, transport] = [new TextList(), network.transport(id)];
  const [apply, send] = [stateMachine.apply.bind(stateMachine), transport.send.bind(transport)];
  let busyMs = 0;
  const state = { isSilent: false, blockMs: 0, turnMs: 0, events: [] as string[] };
  stateMachine.apply = (block: Block) => {
    busyMs += state.blockMs;
    state.events.push('apply');
    return apply(block);
  };
  transport.send = (to, message) => {
    // A real transport writes to its socket in a microtask.
    if (message.kind === 'commit') queueMicrotask(() => state.events.push('commit'));
    if (!state.isSilent) send(to, message);
  };
  const node = new ConsensusNode({
    id,
    voters: [1, 2],
    logStore: new MemoryLogStore(),
    stateMachine,
    transport,
    clock: {
      ...systemClock,
      monotonicMs: () => performance.now() + busyMs,
      nextTurn: (turn) => (state.turnMs > 0 ? void setTimeout(turn, state.turnMs) : systemClock.nextTurn(turn)),
    },
    random: () => 0.5,
    work: { blockMax: 1, of: (operation) => operation[0]! },
    onFatal: (error) => expect.unreachable(error.message),
  });
  return Object.assign(state, { node, write: (work: number) => node.propose(Uint8Array.of(work), () => undefined) });
}
type Member = ReturnType<typeof memberOf>;

async function start() {
  const network = new LoopbackNetwork();
  const members = [1, 2].map((id) => memberOf(id, network));
  for (const { node } of members) await node.start();
  await pass(200);
  const leader = members.find(({ node }) => node.status.role === 'leading')!;
  return { network, leader, follower: members.find((member) => member !== leader)! };
}

/** Silences a peer, and returns for how long beyond the election timeout a member still serves. */
async function graceMs({ node }: Member, peer: Member): Promise<number> {
  expect(node.status.serving).toBe(true);
  peer.isSilent = true;
  let ms = 0;
  for (; node.status.serving && ms < 5_000; ms += tickMs) await pass(tickMs);
  // The last heartbeat was a little earlier than the silence.
  return Math.max(0, Math.round((ms - electionTimeoutMs) / 500) * 500);
}

describe.each(['leader', 'follower'] as const)('a %s whose peer falls silent', (role) => {
  async function afterWrite(work: number) {
    const scene = await start();
    const [member, peer] = [scene[role], scene[role === 'leader' ? 'follower' : 'leader']];
    member.blockMs = 1_500;
    member.events.length = 0;
    scene.leader.write(work);
    await pass(20);
    return { ...scene, member, peer };
  }

  it('waits as much longer as its long write has taken', async () => {
    const { member, peer } = await afterWrite(LONG);
    expect(member.events).toEqual(role === 'leader' ? ['commit', 'apply'] : ['apply']);
    expect(await graceMs(member, peer)).toBe(1_500);
  });

  it('waits no longer after an ordinary write, however slow', async () => {
    const { member, peer } = await afterWrite(LONG - 1);
    expect(member.events).toContain('apply');
    expect(await graceMs(member, peer)).toBe(0);
  });

  it('waits no longer if the long write was before an election', async () => {
    const { network, member, peer } = await afterWrite(LONG);
    network.cut(1, 2);
    await pass(20);
    network.mendAll();
    await pass(200);
    expect(await graceMs(member, peer)).toBe(0);
  });
});

describe('a leader whose follower falls silent', () => {
  it.each([
    ['waits longer', LONG, true],
    ['waits no longer', LONG - 1, false],
  ])('%s while it applies the blocks before a committed write of work %i', async (_, work, waits) => {
    const { leader, follower } = await start();
    Object.assign(leader, { blockMs: 101, turnMs: 49 });
    for (let count = 0; count < 30; count++) leader.write(1);
    leader.write(work);
    await pass(300);
    expect(follower.events.filter((event) => event === 'apply')).toHaveLength(31);
    follower.isSilent = true;
    // Its slow turns also delay its ticks.
    await pass(1_100);
    expect(leader.node.status.serving).toBe(waits);
  });

  it('waits no longer for a long write that is not committed', async () => {
    const { leader, follower } = await start();
    follower.isSilent = true;
    leader.write(LONG);
    expect(await graceMs(leader, follower)).toBe(0);
  });
});

it('a leader keeps writes in its queue while too much work is pending, and rejects them if it stops', async () => {
  const { leader, follower } = await start();
  const outcomes: string[] = [];
  follower.isSilent = true;
  for (let count = 0; count < 40; count++) {
    leader.node.propose(Uint8Array.of(1), ({ kind }) => outcomes.push(kind));
    await pass(1);
  }
  const { lastLogged, applied } = leader.node.status;
  expect(lastLogged.counter - applied.counter).toBe(32);
  await Promise.all([leader.node.stop({ graceful: false }), pass(100)]);
  expect([outcomes.length, outcomes.filter((kind) => kind === 'refused').length]).toEqual([40, 8]);
});
