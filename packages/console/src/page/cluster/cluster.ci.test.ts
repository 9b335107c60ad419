import type { MemberOverview, MemberStatus, Overview, RoleChange } from '@zkl/client-sdk/inspect';
import { describe, expect, it } from 'vitest';
import { memberStateOf } from '../../status/quorum.ts';
import { gridValues } from './chart-scale.ts';
import { eventsOf } from './events.ts';
import { notesOf, summarizeHealth } from './health.ts';
import { isSafeToStop, lagOf } from './member-summary.ts';
import { layOutRing, RING_WIDTH } from './ring-layout.ts';

const status = (fields: Partial<MemberStatus> = {}) =>
  ({ serving: true, role: 'following', dataBytes: 1, dataBytesMax: 1_000, peers: [], ...fields }) as MemberStatus;
const health = (counts: boolean) => ({ counts, lagBytes: 0, silentMs: 0 });

const UP = { status: status(), health: health(true) };
const DOWN = { absence: 'unreachable', health: health(false) } as const;
const OBSERVER = { ...UP, role: 'observer' } as const;

function overviewOf(members: readonly Partial<MemberOverview>[], fields: Partial<Overview> = {}): Overview {
  const all = members.map((member, index) => ({ serverId: index + 1, role: 'voter', ...member }));
  const level = { level: 3, levelMax: 3, plan: 'wait' };
  return { serverId: 1, leaderId: 1, members: all, notes: [], level, ...fields } as Overview;
}

describe('a member', () => {
  it.each<[string, Partial<MemberOverview>]>([
    ['follower', UP],
    ['follower', { absence: 'noResponse', health: health(true) }],
    ['no response', { absence: 'noResponse', health: health(false) }],
    ['no response', { absence: 'noResponse' }],
    ['no response', { absence: 'noResponse', health: { ...health(true), silentMs: 3_000 } }],
    ['unreachable', DOWN],
    ['observer', { ...OBSERVER, joining: true }],
    ['joining', { ...OBSERVER, joining: true, health: health(false) }],
    ['syncing', { status: status({ serving: false }) }],
    ['looking', { status: status({ serving: false, role: 'looking' }) }],
  ])('is shown as %s (%#)', (state, member) => {
    expect(memberStateOf(overviewOf([UP, member]).members[1]!, 1)).toBe(state);
  });

  it('is the leader if its followers say so, although it does not respond', () => {
    expect(memberStateOf(overviewOf([{ absence: 'noResponse' }]).members[0]!, 1)).toBe('leader');
  });

  it("lags by what the leader's records say", () => {
    const zxids = [0x2_0000_0010n, 0x2_0000_0009n, 0x1_0000_0999n];
    const peers = zxids.map((durableZxid, at) => ({
      serverId: at + 2,
      connected: true,
      synced: true,
      durableZxid,
      lagBytes: 0,
    }));
    const overview = overviewOf([{ status: status({ committedZxid: 0x2_0000_000an, peers }) }]);
    expect([1, 2, 3, 4].map((id) => lagOf(overview, id))).toEqual([undefined, '0 writes', '1 write', '10 writes']);
  });

  it('is safe to stop only if the quorum remains', () => {
    const answers = (overview: Overview) => overview.members.map((member) => isSafeToStop(overview, member));
    expect(answers(overviewOf([UP, UP, UP]))).toEqual([true, true, true]);
    expect(answers(overviewOf([UP, UP, DOWN, OBSERVER]))).toEqual([false, false, true, true]);
    expect(answers(overviewOf([UP, UP, UP], { failuresTolerated: 0 }))).toEqual([false, false, false]);
    expect(answers(overviewOf([UP, UP, UP], { changing: true }))).toEqual([false, false, false]);
    expect(answers(overviewOf([UP, { absence: 'noResponse' }, DOWN]))).toEqual([false, false, false]);
    const cutFrom = (serverId: number) => ({
      ...UP,
      status: status({ peers: [{ serverId, connected: false } as never] }),
    });
    const cut = overviewOf([UP, cutFrom(3), cutFrom(2)]);
    expect(answers(cut)).toEqual([false, true, true]);
    expect(summarizeHealth(cut)).toMatchObject({
      tone: 'warn',
      details: expect.stringContaining('may stop') as unknown,
    });
    expect(answers(overviewOf([UP], { leaderId: 0 }))).toEqual([undefined]);
  });
});

describe('the summary', () => {
  it.each([
    [
      overviewOf([UP, UP], { serverId: 3 }),
      'warn',
      'Server 3 is not a member. Open the console of a member: server 1, server 2.',
    ],
    [overviewOf([UP]), 'good', 'The only server is up. If the leader fails, all writes stop.'],
    [
      overviewOf([UP, UP, UP]),
      'good',
      'All 3 servers are up. Server 1 is the leader. The cluster tolerates 1 failure.',
    ],
    [
      overviewOf([UP, UP, DOWN, OBSERVER, OBSERVER]),
      'warn',
      '4 of 5 servers are up. Server 1 is the leader. Server 3 is unreachable. If one more voter fails, all writes stop.',
    ],
    [
      overviewOf([UP, DOWN, DOWN, OBSERVER], { leaderId: 0 }),
      'bad',
      'There is no leader. A quorum needs 2 of 3 voters, and server 1 can reach 1, including itself.',
    ],
  ])('counts the quorum among voters (%#)', (overview, tone, text) => {
    const summary = summarizeHealth(overview);
    expect([summary.tone, `${summary.title} ${summary.details}`]).toEqual([tone, text]);
  });

  it('has a warning tone if the replicas differ, and repeats no problem as a note', () => {
    const members = [UP, UP];
    const digests = { equal: false, zxid: 1n, digests: new Map() };
    const overview = overviewOf(members, {
      digests,
      notes: [
        ['fine', 'good'],
        ['note', 'plain'],
        ['problem', 'warn'],
      ],
    });
    expect(notesOf(overview, [{ message: 'problem' }])).toEqual([['note', 'plain']]);
    expect(summarizeHealth(overview).tone).toBe('warn');
  });
});

it('derives one event per election, with its first reason, and one per later join', () => {
  const starts = (atMs: number, epoch: number, leaderId: number) =>
    ({ atMs, epoch, leaderId, serving: true }) as RoleChange;
  const stops = (atMs: number, reason: string) => ({ atMs, reason, serving: false }) as RoleChange;
  const members = [
    { serverId: 1, roleChanges: [stops(50_000, 'starting'), starts(60_000, 2, 2)] },
    {
      serverId: 2,
      roleChanges: [starts(0, 1, 1), stops(9_000, 'the leader is silent'), starts(9_250, 2, 2)],
    },
    {
      serverId: 3,
      roleChanges: [
        starts(5, 1, 1),
        stops(9_000, 'x'),
        starts(9_300, 2, 2),
        stops(70_000, 'a gap'),
        starts(90_000, 2, 2),
      ],
    },
  ];
  const events = eventsOf({ members, leaderId: 2, nowMs: 100_000, memberChanges: [] });
  expect(events.map(({ title, details }) => `${title}: ${details}`)).toEqual([
    'Server 3 rejoined: after a gap. It was away for at least 20 s',
    'Server 1 joined: after it was started',
    'Server 2 became the leader: Epoch 2, after the leader sent no heartbeats',
    'Servers 2, 3 joined leader 1: Epoch 1',
  ]);
});

describe('the reason of an election', () => {
  const DROPPED = 'the leader has stepped down or dropped this server';
  /** A member that serves under server 3, stops for a reason, and may then serve under server 1. */
  const member = (serverId: number, reason: string, stopMs: number, startMs?: number) => {
    const serves = (atMs: number, epoch: number, leaderId: number) =>
      ({ atMs, epoch, leaderId, serving: true, role: leaderId === serverId ? 'leading' : 'following' }) as RoleChange;
    const stop = { atMs: stopMs, epoch: 1, reason, serving: false } as RoleChange;
    return { serverId, roleChanges: [serves(0, 1, 3), stop, ...(startMs ? [serves(startMs, 2, 1)] : [])] };
  };
  const overviewOf = (...members: ReturnType<typeof member>[]) => ({
    members,
    leaderId: 1,
    nowMs: 0,
    memberChanges: [],
  });

  it.each([
    ['a leadership transfer', 'a leadership transfer', 'a leadership transfer'],
    ['the leader is silent', 'the quorum is silent', 'the leader sent no heartbeats'],
    [DROPPED, 'the quorum is silent', 'the leader lost its quorum'],
    [DROPPED, 'this server cannot write its log', 'the leader could not write its log'],
    [DROPPED, 'this server cannot read its log', 'the leader could not read its log'],
    [DROPPED, 'the links to the quorum are too slow', "the leader's connections were too slow"],
    [DROPPED, 'the counter of this epoch is used up', 'the last epoch ran out of zxids'],
  ])('is the same whether the old leader returns or not, for "%s" and "%s"', (ofWinner, ofLeader, expected) => {
    for (const returnsMs of [undefined, 9_100, 9_300]) {
      const events = eventsOf(overviewOf(member(1, ofWinner, 9_000, 9_200), member(3, ofLeader, 8_990, returnsMs)));
      expect(events[0]!.details).toBe(`Epoch 2, after ${expected}`);
    }
  });

  it('is not that of a winner that had dropped out long before', () => {
    const [event] = eventsOf(overviewOf(member(1, 'x', 1_000, 9_200), member(2, 'the leader stops', 9_000, 9_300)));
    expect(event!.details).toBe('Epoch 2, after the leader shut down');
  });

  it('is not that of a member that rejoins right afterwards', () => {
    const rejoining = member(2, 'x', 100);
    rejoining.roleChanges.push({ ...rejoining.roleChanges[0]!, atMs: 300 });
    expect(eventsOf(overviewOf(rejoining)).map(({ details }) => details)).toEqual(['after x', 'Epoch 1']);
  });

  it('has the time of the winner, and is no election if only a member that woke up later remembers it', () => {
    const [winner, woken] = [
      member(1, 'the leader is silent', 9_000, 9_200),
      member(3, 'the quorum is silent', 27_000, 27_600),
    ];
    expect(eventsOf(overviewOf(winner, woken)).slice(0, 2)).toMatchObject([
      { atMs: 27_600, title: 'Server 3 rejoined', details: 'after server 3 lost its quorum' },
      { atMs: 9_200, title: 'Server 1 became the leader' },
    ]);
    expect(eventsOf(overviewOf(woken))[0]).toMatchObject({ atMs: 27_600, title: 'Server 3 joined leader 1' });
  });

  it('follows a lost quorum, which starts when the leader stepped down and not when its followers woke up', () => {
    const events = eventsOf(
      overviewOf(member(1, DROPPED, 34_000, 34_200), member(3, 'the quorum is silent', 9_000, 34_300)),
    );
    expect(events[1]).toMatchObject({ atMs: 9_000, details: 'It had no leader for at least 25 s' });
  });

  it('stays as it was shown when the members that reported it are gone', () => {
    const [winner, other] = [member(1, DROPPED, 9_000, 9_200), member(2, DROPPED, 9_010, 9_300)];
    const shown = eventsOf(overviewOf(winner, other, member(3, 'this server cannot write its log', 8_990)));
    expect(eventsOf(overviewOf(other), shown)).toEqual(shown);
    expect(eventsOf(overviewOf(other))[0]!.details).toBe('Epoch 2, after the leader stepped down');
  });
});

it('reports a lost quorum while it lasts and afterwards, and changes of the members', () => {
  const serves = (atMs: number, epoch: number) => ({ atMs, epoch, leaderId: 1, serving: true }) as RoleChange;
  const stops = (atMs: number, epoch: number) => ({ atMs, epoch, reason: 'x', serving: false }) as RoleChange;
  const members = [{ serverId: 1, roleChanges: [serves(0, 1), stops(5_000, 1), serves(25_000, 2), stops(40_000, 2)] }];
  const memberChanges = [
    { atMs: 1_000, epoch: 1, serverId: 4, role: 'observer', added: true },
    { atMs: 2_000, epoch: 1, serverId: 4, role: 'voter', added: false },
    { atMs: 30_000, epoch: 2, serverId: 4, role: undefined, added: false },
  ] as const;
  const events = eventsOf({ members, leaderId: 0, nowMs: 50_000, memberChanges });
  expect(events.map(({ title, details }) => (title.includes('quorum') ? `${title}: ${details}` : title))).toEqual([
    'Server 1 lost the quorum: It has had no leader for at least 10 s',
    'Server 4 was removed',
    'Server 1 became the leader',
    'Server 1 lost the quorum: It had no leader for at least 20 s',
    'Server 4 became a voter',
    'Server 4 was added as an observer',
    'Server 1 became the leader',
  ]);
});

it('places any number of members inside the picture, without overlaps', () => {
  for (let voters = 1; voters <= 31; voters++) {
    const members = Array.from(
      { length: 31 },
      (_, index) => ({ role: index < voters ? 'voter' : 'observer' }) as const,
    );
    const { places, height } = layOutRing(members);
    const misplaced = places.filter(
      (a) =>
        Math.min(a.x, a.y, RING_WIDTH - a.x, height - a.y) < a.radius ||
        places.some((b) => a !== b && Math.hypot(a.x - b.x, a.y - b.y) < a.radius + b.radius),
    );
    expect(misplaced, `${voters} voters`).toEqual([]);
  }
});

it('chooses round grid values that cover the peak', () => {
  expect([0, 7, 473].map(gridValues)).toEqual([
    [4, 3, 2, 1, 0],
    [8, 6, 4, 2, 0],
    [600, 400, 200, 0],
  ]);
});
