import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CoreContext } from './core-context.js';
import { compareVotes, countsFor, Election } from './election.js';
import type { Vote } from './messages.js';
import { ZXID_ZERO } from './zxid.js';

const vote = fc.record({
  leader: fc.integer({ min: 0, max: 4 }),
  epoch: fc.nat(3),
  zxid: fc.record({ epoch: fc.nat(3), counter: fc.nat(3) }),
});

const of = (leader: number, epoch: number, zxidEpoch: number, counter: number): Vote => ({
  leader,
  epoch,
  zxid: { epoch: zxidEpoch, counter },
});

function contextOfServer2(voters = [1, 2, 3]) {
  const ticks = { heartbeat: 1, election: 8, sync: 32, settle: 2, resendMin: 1, resendMax: 8 };
  const bytes = { windowBytes: 1_000, recentBytes: 1_000, inflightBytes: 1_000, appendBytes: 1_000 };
  return new CoreContext(
    { id: 2, voters, ticks, ...bytes, random: () => 0, emptyFolderVotes: 'auto' },
    { acceptedEpoch: 0, currentEpoch: 0, lastZxid: ZXID_ZERO, committed: ZXID_ZERO, damaged: false },
  );
}

describe('compareVotes', () => {
  it('prefers the later epoch, then the longer log, then the greater id', () => {
    const ascending = [of(0, 9, 9, 9), of(3, 1, 1, 9), of(1, 2, 1, 1), of(1, 2, 1, 2), of(1, 2, 2, 1), of(2, 2, 2, 1)];
    for (let i = 1; i < ascending.length; i++)
      expect(compareVotes(ascending[i]!, ascending[i - 1]!)).toBeGreaterThan(0);
  });

  it('ranks any two election votes consistently (a total order)', async () => {
    await fc.assert(
      fc.property(vote, vote, vote, (a, b, c) => {
        expect(Math.sign(compareVotes(a, b))).toBe(-Math.sign(compareVotes(b, a)) + 0);
        if (compareVotes(a, b) >= 0 && compareVotes(b, c) >= 0) expect(compareVotes(a, c)).toBeGreaterThanOrEqual(0);
      }),
    );
  });
});

describe('countsFor', () => {
  it('counts an empty server only in a new cluster, and never counts a damaged server', () => {
    expect([countsFor('voter', 0), countsFor('voter', 5)]).toEqual([true, true]);
    expect([countsFor('fresh', 0), countsFor('fresh', 5)]).toEqual([true, false]);
    expect([countsFor('damaged', 0), countsFor('damaged', 5)]).toEqual([false, false]);
  });
});

it.each([
  ['that bootstraps', of(3, 0, 0, 0), true],
  ['that serves', of(3, 2, 1, 5), true],
  ['that is a recovering member, as release 0.1 elects it', of(3, 0, 1, 5), false],
])('an empty server follows or refuses a leader %s, as appropriate', (_name, leaderVote, follows) => {
  const ctx = contextOfServer2();
  const message = { kind: 'notification', state: 'leading', round: 1, vote: leaderVote, standing: 'fresh' } as const;
  new Election(ctx, 0).onNotification(3, message);
  expect(ctx.transition).toEqual(follows ? { to: 'following', leader: 3, epoch: message.vote.epoch } : undefined);
});

it.each([
  ['adopts a relayed vote for a server that it can reach', [3, 4], 3],
  ['ignores a relayed vote for a server that it cannot reach', [4], 2],
])('an election %s', (_name, reachable, leader) => {
  const ctx = contextOfServer2();
  for (const id of reachable) ctx.reachable.add(id);
  const election = new Election(ctx, 0);
  const vote = of(3, 1, 1, 5);
  election.onNotification(4, { kind: 'notification', state: 'looking', round: 1, vote, standing: 'fresh' });
  expect(election.vote.leader).toBe(leader);
});

it.each([
  ['withdraws if its follower has fallen silent (liveness seed 80003102)', false, 0],
  ['stands while its follower responds', true, 2],
])('a candidate without a quorum %s', (_name, responds, leader) => {
  const ctx = contextOfServer2([1, 2, 3, 4]);
  const election = new Election(ctx, 0);
  const message = { kind: 'notification', round: 1, vote: election.vote, standing: 'fresh' } as const;
  election.onNotification(1, { ...message, state: 'looking' });
  election.onNotification(3, { ...message, state: 'following' });
  while (ctx.now++ < 3 * ctx.ticks.election) {
    election.onTick();
    if (responds && ctx.outbox.takeSend().length > 0) election.onNotification(3, { ...message, state: 'following' });
  }
  expect(election.vote.leader).toBe(leader);
});

it('a server stops voting for a candidate that has disconnected twice (liveness seed 80002037)', () => {
  const ctx = contextOfServer2([1, 2, 3, 4, 5]);
  for (const id of [1, 3]) ctx.reachable.add(id);
  const election = new Election(ctx, 0);
  const message = { kind: 'notification', state: 'looking', vote: of(5, 0, 0, 0), standing: 'fresh' } as const;
  const supported: number[] = [];
  for (let start = 0; start < 3; start++) {
    election.onNotification(5, { ...message, round: election.round });
    supported.push(election.vote.leader);
    ctx.lostCandidates.onPeerLost(5);
    election.onPeerLost(5);
  }
  expect(supported).toEqual([5, 5, 2]);
});
