import { describe, expect, it } from 'vitest';
import { createContext, zxidOf } from '../testing/sample-core-context.ts';
import { ConsensusCore } from './consensus-core.ts';
import { Election } from './election.ts';
import { Leader } from './leader/leader.ts';
import { Learner } from './learner.ts';
import type { Notification } from './messages.ts';

function voteFor(leader: number): Notification {
  const vote = { leader, epoch: 4, zxid: zxidOf(4, 20) };
  return { kind: 'notification', state: 'looking', round: 1, vote, standing: 'voter' };
}

it.each([false, true])('a server does not lead on votes for a log that it has lost (damaged: %s)', (damaged) => {
  const ctx = createContext({ damaged });
  const election = new Election(ctx, 0);
  for (const peer of [1, 3]) election.onNotification(peer, voteFor(ctx.id));
  ctx.now += ctx.ticks.settle;
  election.onTick();
  expect(ctx.transition).toBeUndefined();
  expect(election.round).toBe(2);
});

it("a server follows a candidate only on that candidate's own vote", () => {
  const ctx = createContext();
  ctx.reachable.add(3);
  const election = new Election(ctx, 0);
  election.onNotification(1, voteFor(3));
  ctx.now += ctx.ticks.settle;
  election.onTick();
  expect(ctx.transition).toBeUndefined();
  election.onNotification(3, voteFor(3));
  expect(ctx.transition).toEqual({ to: 'following', leader: 3 });
});

it('an empty server gives up its bootstrap when it learns that the cluster exists', () => {
  let exists = false;
  const empty = { acceptedEpoch: 0, currentEpoch: 0, lastZxid: zxidOf(0, 0) };
  const ctx = createContext(empty, { joinsExisting: () => exists });
  ctx.reachable.add(1);
  const election = new Election(ctx, 0);
  election.start();
  expect(election.vote.leader).toBe(ctx.id);
  exists = true;
  election.onTick();
  expect(election.vote.leader).toBe(0);
});

it('an empty server that must not bootstrap does not stand after a delay either', () => {
  const empty = { acceptedEpoch: 0, currentEpoch: 0, lastZxid: zxidOf(0, 0) };
  const ctx = createContext(empty, { joinsExisting: true });
  ctx.lostQuorums = 2;
  const election = new Election(ctx, 0);
  election.onNotification(1, { ...voteFor(0), vote: election.vote });
  while (ctx.now++ <= ctx.ticks.election) election.onTick();
  expect(election.vote.leader).toBe(0);
});

it('a server that has stopped follows nobody', () => {
  const ctx = createContext();
  ctx.retired = true;
  new Election(ctx, 0).onNotification(3, { ...voteFor(3), state: 'leading' });
  expect(ctx.transition).toBeUndefined();
});

it('a server that has stopped does not lead, even as the only voter', () => {
  const ctx = createContext({}, { voters: [2] });
  ctx.retired = true;
  new Election(ctx, 0).start();
  expect(ctx.transition).toBeUndefined();
});

it('a voter that has adopted no epoch follows a leader that has only a log', () => {
  const ctx = createContext({ acceptedEpoch: 1, currentEpoch: 0, lastZxid: zxidOf(0, 0) });
  const vote = { leader: 3, epoch: 0, zxid: zxidOf(1, 5) };
  new Election(ctx, 0).onNotification(3, { ...voteFor(3), state: 'leading', vote });
  expect(ctx.transition).toMatchObject({ to: 'following', leader: 3 });
});

it('pongs do not extend the time in which a learner must synchronize', () => {
  const ctx = createContext();
  const leader = new Leader(ctx);
  leader.onMessage(1, { kind: 'followerInfo', attempt: 1, acceptedEpoch: 4, standing: 'voter' });
  ctx.now++;
  leader.onMessage(1, { kind: 'pong', attempt: 1, barrier: 0 });
  expect(leader.learners.get(1)!.lastHeard).toBe(0);
});

describe.each([
  ['an empty server', 0],
  ['a server that has only promised the first epoch', 1],
])('%s', (_name, acceptedEpoch) => {
  const createEmpty = () =>
    createContext({ acceptedEpoch, currentEpoch: 0, lastZxid: zxidOf(0, 0) }, { voters: [1, 2, 3, 4, 5] });
  const emptyVoteFor = (leader: number): Notification => ({
    ...voteFor(leader),
    vote: { leader, epoch: 0, zxid: zxidOf(0, 0) },
    standing: 'fresh',
  });

  it.each([false, true])('counts on empty peers only while it hears of no data (it does: %s)', (hearsOfData) => {
    const ctx = createEmpty();
    ctx.now = 10 * ctx.ticks.election;
    const election = new Election(ctx, 0);
    if (hearsOfData) election.onNotification(5, voteFor(0));
    for (const peer of [1, 3]) election.onNotification(peer, emptyVoteFor(ctx.id));
    ctx.now += ctx.ticks.settle;
    election.onTick();
    expect(ctx.transition).toEqual(hearsOfData ? undefined : { to: 'leading' });
  });

  it('gives up its bootstrap as the leader when a server with data votes', () => {
    const ctx = createEmpty();
    const leader = new Leader(ctx);
    if (acceptedEpoch > 0)
      leader.onMessage(1, { kind: 'followerInfo', attempt: 1, acceptedEpoch: 0, standing: 'fresh' });
    leader.onLooking(emptyVoteFor(3));
    expect(ctx.transition).toBeUndefined();
    leader.onLooking(voteFor(0));
    expect(ctx.transition).toMatchObject({ to: 'looking' });
  });
});

it.each(['looking', 'leading'] as const)(
  'an empty server that hears of data supports no empty server that is %s',
  (state) => {
    const ctx = createContext({ acceptedEpoch: 0, currentEpoch: 0, lastZxid: zxidOf(0, 0) });
    const election = new Election(ctx, 0);
    election.onNotification(1, voteFor(0));
    election.onNotification(3, {
      ...voteFor(3),
      state,
      vote: { leader: 3, epoch: 0, zxid: zxidOf(0, 0) },
      standing: 'fresh',
    });
    expect(election.vote.leader).toBe(0);
    expect(ctx.transition).toBeUndefined();
  },
);

it.each([
  [1, undefined],
  [3, 'looking'],
])('a leader without an epoch yields only to a better one: server %i', (rival, role) => {
  const ctx = createContext();
  new Leader(ctx).onLeading(rival, {
    ...voteFor(rival),
    state: 'leading',
    vote: { leader: rival, epoch: 4, zxid: ctx.last },
  });
  expect(ctx.transition?.to).toBe(role);
});

it.each([
  ['looking', 'leading'],
  ['following', 'leading'],
  ['leading', 'looking'],
] as const)('a leader without an epoch yields only to a server that leads: %s', (state, role) => {
  const { options, last, committed } = createContext();
  const core = new ConsensusCore(options, {
    acceptedEpoch: 4,
    currentEpoch: 4,
    lastZxid: last,
    committed,
    damaged: false,
  });
  for (const peer of [1, 3]) core.step({ kind: 'peerUp', peer });
  const ownVote = { ...voteFor(2), vote: { leader: 2, epoch: 4, zxid: last } };
  for (const from of [1, 3]) core.step({ kind: 'message', from, message: ownVote });
  core.takeReady();
  expect(core.status.role).toBe('leading');
  core.step({ kind: 'message', from: 3, message: { ...voteFor(3), state } });
  core.takeReady();
  expect(core.status.role).toBe(role);
});

it.each<[string, [from: number, vote: number][], string | undefined]>([
  ['no longer stands', [[3, 0]], 'looking'],
  [
    'stands again',
    [
      [3, 0],
      [3, 3],
    ],
    undefined,
  ],
  ['has lost the vote of another', [[1, 0]], undefined],
])('a follower gives up its discovery only if the elected server has withdrawn: it %s', (_name, votes, role) => {
  const ctx = createContext();
  const learner = new Learner(ctx, 3);
  for (const [from, leader] of votes) learner.onLooking(from, voteFor(leader));
  const roles = [ctx.ticks.settle - 1, ctx.ticks.settle].map((now) => {
    ctx.now = now;
    learner.onTick();
    return ctx.transition?.to;
  });
  expect(roles).toEqual([undefined, role]);
});

it('a follower that has begun to synchronize ignores an earlier withdrawal of its leader', () => {
  const ctx = createContext();
  const learner = new Learner(ctx, 3);
  learner.onLooking(3, voteFor(0));
  learner.onMessage(3, { kind: 'leaderInfo', attempt: learner.attempt, epoch: 5 });
  ctx.now += ctx.ticks.settle;
  learner.onTick();
  expect(ctx.transition).toBeUndefined();
});

it.each([
  ['leaves a new leader', 0, 'looking'],
  ['waits for an established leader', 5, undefined],
])('a follower %s that falls silent while it synchronizes', (_name, reportedEpoch, role) => {
  const ctx = createContext();
  const learner = new Learner(ctx, 3, reportedEpoch);
  const { attempt } = learner;
  learner.onMessage(3, { kind: 'leaderInfo', attempt, epoch: 5 });
  learner.onMessage(3, { kind: 'sync', attempt, mode: 'diff', zxid: ctx.last });
  learner.onMessage(3, { kind: 'ping', attempt, barrier: 1, committed: ctx.committed });
  ctx.now += ctx.ticks.election;
  learner.onTick();
  expect(ctx.transition?.to).toBe(role);
});
