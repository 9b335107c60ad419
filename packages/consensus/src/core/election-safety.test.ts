import { expect, it } from 'vitest';
import { createContext, zxidOf } from '../testing/sample-core-context.js';
import { Election } from './election.js';
import type { Notification } from './messages.js';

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
