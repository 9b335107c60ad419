import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { CheckDataResponseSchema, DiagnosticsSchema } from '@zkl/protocol/lean-inspect';
import { expect, it } from 'vitest';
import type { ClusterLevel, ServerStatus } from '@zkl/client-sdk';
import type { ClusterFacts, MemberFacts } from './cluster-facts.ts';
import { notCheckedOf } from './unchecked-problems.ts';
import { observationsOf } from './diagnostic-notes.ts';
import { indispensableVotersOf, toleratedFailuresOf } from './election-failure-tolerance.ts';
import { findProblems } from './find-problems.ts';

const GIB = 2 ** 30;

function up(serverId: number, role: MemberFacts['role'] = 'voter'): MemberFacts {
  const status = {
    ...{ serverId, role: 'following', serving: true, notServing: '', writesRefused: '', peers: [] },
    ...{ digests: [], digest: 'a', digestZxid: 1n, clock: { offsetMs: 0, writesAheadMs: 0 } },
  } as unknown as ServerStatus;
  const health = { counts: true, lagBytes: 0, silentMs: 0 };
  return { serverId, address: `db${serverId}:7001`, role, status, health, absence: undefined, joining: false };
}

function down(serverId: number, role?: MemberFacts['role']): MemberFacts {
  const health = { counts: false, lagBytes: 0, silentMs: 9_000 };
  return { ...up(serverId, role), status: undefined, absence: 'noResponse', health };
}

const full = (serverId: number): MemberFacts => ({ ...down(serverId), isAtConnectionLimit: true });

function reportsOf(
  fields: Omit<MessageInitShape<typeof DiagnosticsSchema>, '$typeName'> = {},
  lost = 0,
): ClusterFacts['reports'] {
  const diagnostics = create(DiagnosticsSchema, {
    diskFreeBytes: GIB,
    diskSizeBytes: GIB,
    loopStalls: {},
    directoryFault: '',
    ...fields,
  });
  return [
    { serverId: 1, dataBytes: 1, dataBytesMax: 0, diagnostics, lostLeaderships: Array<string>(lost).fill('why') },
  ];
}

function levelOf(maxima: readonly number[], plan = 'wait'): ClusterLevel {
  const members = maxima.map((levelMax, at) => ({ serverId: at + 1, connected: levelMax > 0, levelMax }));
  return { level: 6, levelMax: maxima[0], plan, members } as unknown as ClusterLevel;
}

function dataOf(
  fields: Omit<MessageInitShape<typeof CheckDataResponseSchema>, '$typeName'> = {},
): ClusterFacts['data'] {
  return create(CheckDataResponseSchema, { jobsChecked: true, locksChecked: true, ...fields });
}

function factsOf(fields: Partial<ClusterFacts> = {}): ClusterFacts {
  const usual = { members: [up(1)], leaderId: 1, failuresTolerated: undefined, nowMs: 0 };
  return { ...usual, reports: reportsOf(), level: levelOf([6]), data: dataOf(), ...fields };
}

it.each<[string, Partial<ClusterFacts>, string[]]>([
  ['a single server', {}, []],
  ['two voters, which never tolerate a failure', { members: [up(1), up(2)], failuresTolerated: 0 }, []],
  ['one of three down', { members: [up(1), up(2), down(3)] }, ['ZklNextLossStops', 'ZklServerAway']],
  ['one of five down', { members: [up(1), up(2), up(3), up(4), down(5)] }, ['ZklServerAway']],
  ['an observer down', { members: [up(1), up(2), up(3), down(4, 'observer')] }, ['ZklServerAway']],
  [
    'a voter down, beside an observer',
    { members: [up(1), up(2), down(3), up(4, 'observer')] },
    ['ZklNextLossStops', 'ZklServerAway'],
  ],
  ['a member that only the leader reaches', { members: [up(1), up(2), { ...down(3), health: up(3).health }] }, []],
  ['a level that rises by itself', { level: levelOf([7, 7]) }, []],
  ['a level that waits for a member that is away', { level: levelOf([7, 0]) }, []],
  ['a level that waits for an old server', { level: levelOf([6, 7]) }, ['ZklLevelBehind']],
  ['a hold at the highest level', { level: levelOf([6], 'hold') }, []],
  [
    'a large disk at 90 %',
    { reports: reportsOf({ diskFreeBytes: 9 * GIB, diskSizeBytes: 90 * GIB }) },
    ['ZklDiskFillsUp'],
  ],
  [
    'the same on a laptop',
    { reports: reportsOf({ diskFreeBytes: 9 * GIB, diskSizeBytes: 90 * GIB, isForDevelopment: true }) },
    [],
  ],
  ['a disk that was not measured', { reports: reportsOf({ diskFreeBytes: 0, diskSizeBytes: 0 }) }, []],
  ['no inodes left', { reports: reportsOf({ freeInodes: 0, inodes: 200 }) }, ['ZklInodesRunOut']],
  ['a small share of many inodes', { reports: reportsOf({ freeInodes: 1e6, inodes: 1e8 }) }, []],
  ['few inodes, most of them free', { reports: reportsOf({ freeInodes: 150, inodes: 200 }) }, []],
  ['a few long writes', { reports: reportsOf({ loopStalls: { blockedMs: 3_000, longestMs: 20_000 } }) }, []],
  ['a blocked event loop', { reports: reportsOf({ loopStalls: { blockedMs: 9_000 } }) }, ['ZklOverloaded']],
  ['three elections', { reports: reportsOf({}, 3) }, []],
  ['four elections', { reports: reportsOf({}, 4) }, ['ZklLeaderChanges']],
  [
    'a majority at its limit on connections',
    { members: [full(1), full(2), down(3)], leaderId: 0 },
    ['ZklClientLimited', 'ZklClientLimited'],
  ],
  [
    'a minority at that limit, which cannot have a leader',
    { members: [full(1), up(2), down(3)], leaderId: 0 },
    ['ZklNoLeader', 'ZklClientLimited'],
  ],
  ['a deleted directory', { reports: reportsOf({ directoryFault: 'is gone' }) }, ['ZklDataDirectoryLost']],
  ['a CA that expires', { reports: reportsOf({ authorityExpiresAtMs: 86_400_000 }) }, ['ZklCertificateEnds']],
])('%s', (_, fields, names) => {
  expect(findProblems(factsOf(fields)).map(({ name }) => name)).toEqual(names);
});

it('does not advise a restore if the only address gives no response', () => {
  const { message, remedy } = findProblems(factsOf({ members: [down(0)], leaderId: 0 }))[0]!;
  expect([message, remedy]).toEqual([
    expect.stringMatching(/^no leader is known/),
    expect.not.stringContaining('restore'),
  ]);
});

it('keeps a path text in the message, and one word in the remedy', () => {
  const data = dataOf({ failedJobCount: 3, failedJobs: [{ path: '/a ID "zkl b\u202e', message: 'x\ny' }] });
  const [job, rest] = findProblems(factsOf({ data }), (command) => command.replace('zkl ', 'npx zkl '));
  expect(job?.message).toBe('the scheduled job /a ID "zkl b\\u{202e} has failed: x\\ny');
  expect(job?.remedy).toContain(`\`npx zkl schedules retry '/a ID "zkl b'"$(printf '\\342\\200\\256')"\``);
  expect(rest).toMatchObject({ name: 'ZklJobFailed', paths: [], message: '2 more scheduled jobs have failed' });
});

it('says what it could not check', () => {
  const reasonsOf = (fields: Partial<ClusterFacts>): string[] =>
    notCheckedOf(factsOf(fields)).map(({ reason }) => reason);
  expect(reasonsOf({})).toEqual([]);
  expect(reasonsOf({ members: [up(1), up(2), down(3)] })).toEqual([
    'no status from server 3',
    'no report in time from server 2',
  ]);
  expect(reasonsOf({ reports: reportsOf({ diskSizeBytes: 0 }) })).toEqual(['the disk was not measured on server 1']);
  expect(reasonsOf({ reports: reportsOf({ directoryFault: undefined }) })).toEqual(['a slow disk on server 1']);
  expect(reasonsOf({ data: dataOf({ jobsChecked: false, locksChecked: false, isPartial: true }) })).toHaveLength(3);
});

it('tells a check that has failed from one that a right prevents', () => {
  const hasFailed = (fields: Partial<ClusterFacts>): boolean =>
    notCheckedOf(factsOf(fields)).some(({ failed }) => failed);
  const failures = [
    { reports: [] },
    { data: 'the request failed with THROTTLED' },
    { data: dataOf({ jobsChecked: false }) },
    { members: [full(1)], leaderId: 0 },
  ];
  expect(failures.map(hasFailed)).toEqual([true, true, true, true]);
  const hidden = [{ data: dataOf({ isPartial: true }) }];
  expect(hidden.map(hasFailed)).toEqual([false]);
});

it('mentions a long wait and refused credentials, which are no problems', () => {
  const facts = factsOf({
    data: dataOf({ longestWait: { path: '/a\u202e', waitedMs: 20_000, waiterCount: 8 } }),
    reports: reportsOf({ refusedCredentials: { count: 30, lastAddress: '10.0.0.7', lastAgoMs: 5 } }),
  });
  expect(findProblems(facts)).toEqual([]);
  expect(observationsOf(facts, (ms) => `${ms} ms`)).toEqual([
    'the longest wait for a lock is 20000 ms, at /a\\u{202e}, which has 8 waiters',
    'server 1 has refused credentials 30 times in 10 minutes, last 5 ms ago from 10.0.0.7',
  ]);
  expect(observationsOf(factsOf(), String)).toEqual([]);
});

it('mentions late watch events, which are no problem', () => {
  const watchLag = { ageMs: 3_000, lastedMs: 20_000, owner: 'caller a\u202e', ownerWatches: 400 };
  const facts = factsOf({ reports: reportsOf({ watchLag }) });
  expect([findProblems(facts), notCheckedOf(facts)]).toEqual([[], []]);
  expect(observationsOf(facts, (ms) => `${ms} ms`)).toEqual([
    'server 1 has sent watch events late for 20000 ms, now by 3000 ms; caller a\\u{202e} has the most watches there (400)',
  ]);
});

/** A cluster that its last server leads, in which `a>b` says that a reports no connection to b. */
function withCuts(size: number, cuts: string, servingMs = 60_000): ClusterFacts {
  const ids = Array.from({ length: size }, (_, at) => at + 1);
  const members = ids.map((id) => {
    const peers = ids.map((serverId) => ({ serverId, connected: !cuts.includes(`${id}>${serverId}`) }));
    return { ...up(id), status: { ...up(id).status, peers } as unknown as ServerStatus };
  });
  const reports = ids.map((serverId) => ({
    ...reportsOf()[0]!,
    serverId,
    servingMs: serverId > 1 ? 60_000 : servingMs,
  }));
  return factsOf({ members, leaderId: size, reports });
}

it.each<[number, string, number, number[]]>([
  [3, '', 1, []],
  [3, '1>2', 1, []],
  [3, '1>2 2>1', 0, [3]],
  [5, '1>2 2>1', 1, []],
  [5, '1>2 2>1 1>3 3>1', 1, []],
  [7, '1>2 2>1', 2, []],
  [5, '1>3 3>1 1>4 4>1 2>3 3>2 2>4 4>2', 0, [5]],
])('%i voters with the cuts "%s" tolerate %i failures', (size, cuts, tolerated, needed) => {
  const facts = withCuts(size, cuts);
  expect([toleratedFailuresOf(facts), indispensableVotersOf(facts)]).toEqual([tolerated, needed]);
  expect(findProblems(facts).map(({ name }) => name)).toEqual(cuts.length > 3 ? ['ZklVotersDisconnected'] : []);
});

it('gives a server that has just begun to serve time to connect, but does not rely on it', () => {
  const facts = withCuts(3, '1>2 2>1', 9_000);
  expect([findProblems(facts), indispensableVotersOf(facts)]).toEqual([[], [3]]);
});

it('relies on one report of a cut if the other server is too busy to report', () => {
  const facts = withCuts(3, '1>2');
  const members = facts.members.with(1, { ...facts.members[1]!, status: undefined });
  expect(toleratedFailuresOf({ ...facts, members })).toBe(0);
});

it('does not count an observer that reaches only the leader', () => {
  const facts = withCuts(4, '1>2 2>1');
  const members = facts.members.with(0, { ...facts.members[0]!, role: 'observer' });
  expect(findProblems({ ...facts, members })).toEqual([]);
});

it.each<[string, number[], number, string | undefined]>([
  ['a new cluster', [5_000, 9_000], 1, undefined],
  ['a restarted follower', [5_000, 900_000], 1, 'server 1 started 5000 ago;'],
  ['the only server, restarted', [5_000], 2, 'server 1 started 5000 ago;'],
  ['a restart long ago', [400_000, 900_000], 2, undefined],
])('notes a recent start: %s', (_, uptimes, firstEpoch, note) => {
  const members = uptimes.map((uptimeMs, at) => ({ ...up(at + 1), status: { ...up(at + 1).status!, uptimeMs } }));
  const facts = factsOf({ members, reports: [{ ...reportsOf()[0]!, firstEpoch }] });
  expect(observationsOf(facts, String)).toEqual(note === undefined ? [] : [expect.stringContaining(note)]);
});
