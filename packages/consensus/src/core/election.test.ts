import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createContext, takeSent, zxidOf } from '../testing/sample-core-context.ts';
import { ConsensusCore } from './consensus-core.ts';
import { CoreContext } from './core-context.ts';
import { compareVotes, countsFor, Election } from './election.ts';
import type { Notification, Vote } from './messages.ts';
import { ZXID_ZERO } from './zxid.ts';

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

/** Server 2 of five looks for a leader. Its history is that of `of(2, 4, 4, 11)`. */
function lookAmong(peers: number[], lostPeers: number[] = [], voters = [1, 2, 3, 4, 5]) {
  const members = [1, 2, 3, 4, 5].map((id) => ({ id, address: `server-${id}`, wantsVote: true }));
  const list = { voters: [voters], members, removed: [], highestId: 5 };
  const ctx = createContext({ memberLists: [{ zxid: zxidOf(4, 1), list }] });
  for (const peer of peers) ctx.reachable.add(peer);
  for (const peer of lostPeers) ctx.lostAt.set(peer, 0);
  const election = new Election(ctx, 0);
  election.start();
  const receive = (from: number, vote: Vote, changes: Partial<Notification> = {}) =>
    election.onNotification(from, {
      kind: 'notification',
      state: 'looking',
      round: 1,
      vote,
      standing: 'voter',
      ...changes,
    });
  const tick = (count: number, each = () => {}) => {
    for (let done = 0; done < count; done++) {
      ctx.now++;
      each();
      election.onTick();
    }
  };
  const lastSentTo = (peer: number) => ctx.outbox.takeSend().findLast(({ to }) => to === peer)?.message;
  return { ctx, election, receive, tick, lastSentTo };
}

const SHORTER = of(0, 4, 4, 10);

describe('rule 1: a server', () => {
  it.each([
    ['stands if a quorum has no better history', SHORTER, {}, 2],
    ['stands if a quorum has an equal history', of(0, 4, 4, 11), {}, 2],
    ['does not count on a peer with a better history', of(0, 4, 4, 12), {}, 0],
    ['does not count on a peer that follows another', of(5, 4, 4, 10), { state: 'following' }, 0],
    ['does not count on a peer that is empty', of(0, 0, 0, 0), { standing: 'fresh' }, 0],
    ['does not count on a peer that leaves it out', SHORTER, { standing: 'damaged' }, 0],
  ] as const)('%s', (_name, vote, changes, leader) => {
    const { election, receive } = lookAmong([1, 3]);
    receive(1, SHORTER);
    receive(3, vote, changes);
    expect(election.vote.leader).toBe(leader);
  });

  it('that is an observer does not count on a peer that votes for a voter with the same history', () => {
    const { ctx, election, receive } = lookAmong([1, 3], [], [1, 3, 4]);
    ctx.waitingSince = -Infinity;
    receive(1, SHORTER);
    expect(election.vote.leader).toBe(2);
    receive(3, of(4, 4, 4, 11));
    expect(election.vote.leader).toBe(0);
  });

  it('keeps counting on a peer that has elected a server which still looks', () => {
    const { election, receive } = lookAmong([1, 3]);
    receive(3, of(3, 4, 4, 10));
    receive(1, of(3, 4, 4, 10));
    receive(1, of(3, 4, 4, 10), { state: 'following' });
    expect(election.vote.leader).toBe(2);
  });

  it('stands only while its quorum is connected', () => {
    const { election } = lookAmong([1, 3]);
    expect(election.vote.leader).toBe(2);
    election.onPeerLost(3);
    expect(election.vote).toEqual(of(0, 4, 4, 11));
  });

  it.each([
    ['no longer stands if its follower has fallen silent', false, 0],
    ['stands while its follower responds', true, 2],
  ])('%s', (_name, responds, leader) => {
    const { ctx, election, receive, tick } = lookAmong([1, 3]);
    const own = election.vote;
    receive(3, own);
    tick(3 * ctx.ticks.election, () => {
      receive(1, SHORTER);
      if (responds) receive(3, own, { state: 'following' });
    });
    expect(election.vote.leader).toBe(leader);
  });
});

describe('rule 2: a server', () => {
  it('votes for the best peer that stands, and takes the vote back when that no longer stands', () => {
    const { election, receive } = lookAmong([1, 3, 4]);
    receive(3, of(3, 4, 4, 13));
    receive(4, of(4, 4, 4, 12));
    expect(election.vote.leader).toBe(3);
    receive(3, of(0, 4, 4, 13));
    expect(election.vote.leader).toBe(4);
  });

  it('adopts no relayed vote', () => {
    const { election, receive } = lookAmong([1, 3, 4]);
    receive(4, of(3, 4, 4, 12));
    expect(election.vote.leader).toBe(2);
  });

  it('votes for no history that is behind its own, even if it does not stand', () => {
    const { election, receive } = lookAmong([3]);
    receive(3, of(3, 4, 4, 10));
    expect(election.vote.leader).toBe(0);
  });
});

describe('rule 3: a server', () => {
  it('leaves out a peer that does not respond within half an election timeout, and tells it', () => {
    const { ctx, tick, lastSentTo } = lookAmong([1, 3]);
    tick(ctx.ticks.election / 2 - 1);
    expect(lastSentTo(3)).toMatchObject({ standing: 'voter' });
    tick(1);
    expect(lastSentTo(3)).toMatchObject({ standing: 'damaged' });
  });

  it('does not count on a silent peer again after a failed attempt', () => {
    const { ctx, election, tick } = lookAmong([1, 3]);
    tick(ctx.ticks.election / 2);
    const next = new Election(ctx, election.round);
    next.start();
    expect(next.vote.leader).toBe(0);
  });

  it.each(['has reconnected', 'was silent before the last time of service'])('counts on a peer that %s', (what) => {
    const { ctx, election, tick } = lookAmong([1, 3]);
    tick(ctx.ticks.election / 2);
    if (what === 'has reconnected') for (const peer of [1, 3]) ctx.onPeerLost(peer);
    else ctx.onServing('following');
    for (const peer of [1, 3]) ctx.reachable.add(peer);
    const next = new Election(ctx, election.round);
    next.start();
    expect(next.vote.leader).toBe(2);
  });

  it('counts on a peer as soon as it connects', () => {
    const { election } = lookAmong([1]);
    election.onPeerUp(3);
    expect(election.vote.leader).toBe(2);
  });

  it('does not count the last vote of a peer that has fallen silent', () => {
    const { ctx, election, receive, tick } = lookAmong([1, 3, 4]);
    const own = election.vote;
    receive(1, own);
    tick(ctx.ticks.election, () => [3, 4].forEach((peer) => receive(peer, SHORTER)));
    tick(ctx.ticks.settle + 1, () => receive(3, own));
    expect([election.vote.leader, ctx.transition]).toEqual([2, undefined]);
  });

  it('holds against a peer only the disconnections since it last served', () => {
    const { ctx } = lookAmong([5]);
    const isHeldAgainst = (): boolean => {
      ctx.onPeerLost(5);
      return ctx.lostAgain.has(5);
    };
    expect([isHeldAgainst(), isHeldAgainst()]).toEqual([false, true]);
    ctx.waitingSince = ++ctx.now;
    ctx.onServing('following');
    expect(isHeldAgainst()).toBe(false);
  });

  it('leaves out its candidate after an election timeout of silence, until it hears it again', () => {
    const { ctx, election, receive, tick } = lookAmong([3]);
    receive(3, of(3, 4, 4, 12));
    tick(ctx.ticks.election - 1);
    expect(election.vote.leader).toBe(3);
    tick(1);
    expect(election.vote.leader).toBe(0);
    receive(3, of(3, 4, 4, 12));
    expect(election.vote.leader).toBe(3);
  });

  it('repeats its vote often enough not to count as silent', () => {
    const { ctx, tick } = lookAmong([3]);
    tick(5 * ctx.ticks.election);
    takeSent(ctx, 'notification');
    tick(ctx.ticks.election);
    expect(takeSent(ctx, 'notification')).toHaveLength(4);
  });

  it.each([
    ['leaves out a reconnected peer if the others are a quorum', {}, 2],
    ['includes a reconnected peer if one of the others follows a leader', { state: 'following' }, 5],
    ['includes a reconnected peer if one of the others is empty', { standing: 'fresh' }, 5],
  ] as const)('%s', (_name, changes, leader) => {
    const { election, receive } = lookAmong([1, 3, 5], [5]);
    receive(5, of(5, 4, 4, 12));
    receive(1, SHORTER);
    receive(3, { ...SHORTER, leader: 4 }, changes);
    expect(election.vote.leader).toBe(leader);
  });

  it('includes a reconnected peer that has stayed connected since', () => {
    const { ctx, election, receive } = lookAmong([1, 3, 5]);
    const steadyTicks = ctx.ticks.sync + 2 * ctx.ticks.election;
    const votes = [1 - steadyTicks, -steadyTicks].map((lostAt) => {
      ctx.lostAt.set(5, lostAt);
      for (const peer of [1, 3]) receive(peer, SHORTER);
      receive(5, of(5, 4, 4, 12));
      return election.vote.leader;
    });
    expect(votes).toEqual([2, 5]);
  });

  it('does not count on a peer that has not voted to do without a reconnected one', () => {
    const { election, receive } = lookAmong([1, 3, 5], [5]);
    receive(1, SHORTER);
    receive(5, of(5, 4, 4, 12));
    expect(election.vote.leader).toBe(5);
  });

  it.each([
    ['includes a reconnected peer if the others have elected nobody in two election timeouts', false, 5],
    ['keeps leaving out a peer that has disconnected again since it last served', true, 2],
  ])('%s', (_name, isLostAgain, leader) => {
    const { ctx, election, receive, tick } = lookAmong([1, 3, 5], [5]);
    if (isLostAgain) ctx.onPeerLost(5);
    const receiveAll = () => {
      for (const peer of [1, 3]) receive(peer, SHORTER);
      receive(5, of(5, 4, 4, 12));
    };
    tick(2 * ctx.ticks.election - 1, receiveAll);
    expect(election.vote.leader).toBe(2);
    tick(1, receiveAll);
    expect(election.vote.leader).toBe(leader);
  });
});

it('a server responds to the first vote of each round of a peer, and to no other', () => {
  const { receive, lastSentTo } = lookAmong([1, 3]);
  lastSentTo(1);
  const isAnswered = (round: number): boolean => {
    receive(1, SHORTER, { round });
    return lastSentTo(1) !== undefined;
  };
  expect([1, 1, 2, 2].map(isAnswered)).toEqual([true, false, true, false]);
});

it.each([
  ['has not voted', undefined],
  ['follows another', 'following'],
] as const)('a server that defers does not use up that time while its peer %s', (_name, state) => {
  const ctx = createContext();
  ctx.lostQuorums = 2;
  ctx.reachable.add(1);
  const election = new Election(ctx, 0);
  const ballot = { kind: 'notification', state: 'looking', round: 1, vote: SHORTER, standing: 'voter' } as const;
  const voteAfter = (ticks: number, message?: Notification): number => {
    for (let done = 0; done < ticks; done++, ctx.now++) {
      if (message !== undefined) election.onNotification(1, message);
      election.onTick();
    }
    return election.vote.leader;
  };
  voteAfter(ctx.ticks.election, state && { ...ballot, state, vote: of(3, 4, 4, 10) });
  expect([voteAfter(ctx.ticks.election - 1, ballot), voteAfter(1, ballot)]).toEqual([0, 2]);
});

it('a server that has failed to join its leader counts on a peer that answered in the last election', () => {
  const { options, last, committed } = createContext();
  const core = new ConsensusCore(options, {
    acceptedEpoch: 4,
    currentEpoch: 4,
    lastZxid: last,
    committed,
    damaged: false,
  });
  for (const peer of [1, 3]) core.step({ kind: 'peerUp', peer });
  const message = { kind: 'notification', state: 'looking', round: 1, vote: SHORTER, standing: 'voter' } as const;
  core.step({ kind: 'message', from: 1, message });
  core.step({ kind: 'message', from: 3, message: { ...message, state: 'leading', vote: of(3, 4, 4, 11) } });
  for (let tick = 0; tick < options.ticks.election / 2; tick++) core.step({ kind: 'tick' });
  expect(core.vote).toBeUndefined();
  core.step({ kind: 'peerLost', peer: 3 });
  expect(core.vote?.leader).toBe(2);
});

it('a server follows a leader that it has abandoned only after three election timeouts', () => {
  const ctx = createContext();
  const election = new Election(ctx, 0, undefined, 3);
  const roles = [3 * ctx.ticks.election - 1, 3 * ctx.ticks.election].map((now) => {
    ctx.now = now;
    const vote = of(3, 4, 4, 11);
    election.onNotification(3, { kind: 'notification', state: 'leading', round: 1, vote, standing: 'voter' });
    return ctx.transition?.to;
  });
  expect(roles).toEqual([undefined, 'following']);
});

describe('beside a peer of release 0.14, a server', () => {
  it('starts a new round if that keeps a vote for it that it has taken back', () => {
    const { ctx, election, receive, tick } = lookAmong([1]);
    receive(1, of(2, 4, 4, 11));
    tick(ctx.ticks.resendMin);
    expect(election.round).toBe(2);
  });

  it('that does not stand sends an empty one a vote that beats only empty servers', () => {
    const { election, receive, lastSentTo } = lookAmong([1]);
    receive(1, of(1, 0, 0, 0), { standing: 'fresh' });
    expect(election.vote.leader).toBe(0);
    const { vote } = lastSentTo(1) as Notification;
    expect(compareVotes(vote, of(5, 0, 0, 0))).toBeGreaterThan(0);
    expect(compareVotes(vote, of(1, 1, 0, 0))).toBeLessThan(0);
  });

  it('does not respond at once to a leader that its vote for a third server may have deposed', () => {
    const { receive, lastSentTo } = lookAmong([3, 4]);
    receive(4, of(4, 4, 4, 12));
    receive(3, of(3, 4, 4, 10), { state: 'leading' });
    expect(lastSentTo(3)).toMatchObject({ vote: { leader: 4 } });
    receive(3, of(3, 4, 4, 10), { round: 2 });
    expect(lastSentTo(3)).toBeUndefined();
  });
});
