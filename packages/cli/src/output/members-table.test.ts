import type { ClusterMembers, Member, ServerStatus } from '@zkl/client-sdk';
import { findProblems } from '@zkl/console/internal/problems';
import { describe, expect, test } from 'vitest';
import { formatCluster, jsonServer } from './cluster-table.ts';
import { formatMembers, jsonMembers, policyWarnings, removalWarnings } from './members-table.ts';
import type { ServerRow } from './server-row.ts';
import { createStyle } from './style.ts';

const style = createStyle(false);

function member(serverId: number, fields: Partial<Member> = {}): Member {
  const health = { counts: true, lagBytes: 0, silentMs: 0 };
  const usual = { role: 'voter', wantsVote: true, connected: true, mayBootstrap: false, health } as const;
  return { serverId, address: `db${serverId}:7001`, ...usual, ...fields };
}

function listOf(members: readonly Member[], fields: Partial<ClusterMembers> = {}): ClusterMembers {
  const about = { clusterId: 'zkl', serverId: 1, leaderId: 1, epoch: 2, history: undefined };
  return { ...about, members, membersZxid: 9n, changing: false, failuresTolerated: 0, ...fields };
}

describe('the table of members', () => {
  test('shows who is in sync, the lag, and what the operator should do', () => {
    const list = listOf([
      member(1),
      member(2, { health: { counts: true, lagBytes: 12_345, silentMs: 0 } }),
      member(3, { connected: false, health: { counts: false, lagBytes: 0, silentMs: 41_000 } }),
      member(4, { role: 'observer' }),
    ]);
    const text = formatMembers(list, style);
    expect(text).toMatch(/in sync[^]*voter, leader.*yes[^]*12,345 bytes[^]*no, silent for 41 s[^]*observer/);
    expect(text).toContain('3 voters and 1 observer; the cluster stops serving if one more voter fails');
    expect(text).toMatch(/server 4 replaces voter 3 after .* at once with `members remove 3`/);
    expect(
      Math.max(
        ...formatMembers(list, style, 40)
          .split('\n')
          .map(({ length }) => length),
      ),
    ).toBeLessThanOrEqual(40);
  });

  test('says what a spare observer waits for', () => {
    const members = [member(1), member(2, { role: 'observer' })];
    const joining = member(3, { role: 'observer', health: { counts: false, lagBytes: 9, silentMs: 0 } });
    expect(formatMembers(listOf(members), style)).toContain('server 2 becomes a voter when another server joins');
    expect(formatMembers(listOf([...members, joining]), style)).toContain('a voter when server 3 has caught up');
  });

  test('does not claim that a member which is out of sync is catching up', () => {
    const list = listOf([member(1), member(2, { health: { counts: false, lagBytes: 0, silentMs: 0 } })]);
    expect(formatMembers(list, style)).toMatch(/│ no +│[^]*server 2 .* or has a disk problem/);
  });

  test('claims nothing about health without a leader', () => {
    const list = listOf([member(1, { health: undefined })], { leaderId: 0, failuresTolerated: undefined });
    expect(formatMembers(list, style)).not.toContain('in sync');
    expect(formatMembers(list, style)).toMatch(/server 1, which has no leader: see `status` for the cause$/);
    expect(jsonMembers(list)).toMatchObject({ leader: null, failuresTolerated: null, members: [{ counts: null }] });
  });
});

test("warns if a member lacks the others' policy", () => {
  const warnings = (...digests: string[]): string[] => {
    const members = digests.map((policyDigest, at) => {
      const security = { policyDigest, reloadsFailed: [], tlsMode: 'off' };
      const status = { serverId: at + 1, security, digests: [], peers: [] } as unknown as ServerStatus;
      return { ...member(at + 1), status, absence: undefined, joining: false };
    });
    const facts = { members, leaderId: 1, failuresTolerated: 1, nowMs: 0, reports: [], level: undefined, data: '' };
    const statuses = members.map(({ status }) => status);
    return policyWarnings(statuses, findProblems(facts));
  };
  expect(warnings('aa', 'aa', '')).toEqual([expect.stringContaining('no policy on server 3,')]);
  expect(warnings('aa', 'bb')).toEqual([expect.stringContaining('different policies')]);
  expect([...warnings('aa', 'aa'), ...warnings('', '')]).toEqual([]);
});

test('the status counts the voters of the newest member list, and marks the other servers', () => {
  const newest = listOf([member(1), member(2), member(3), member(4, { role: 'observer' })]);
  const row = (id: number, memberList: ClusterMembers, serving = true): ServerRow => {
    const status = {
      ...{ serverId: id, role: id === 1 ? 'leading' : 'following', serving, epoch: 2, leaderId: 1, digests: [] },
      ...{ lastLoggedZxid: 1n, committedZxid: 1n, appliedZxid: 1n, digestZxid: 1n, snapshotZxid: 0n, digest: 'a' },
      ...{ writesRefused: '', notServing: '', peers: [] },
    } as unknown as ServerStatus;
    return { id, address: `db${id}:7001`, status, memberList, absence: undefined };
  };
  const stale = listOf([member(5)], { membersZxid: 3n });
  const down = { id: 3, address: 'db3:7001', status: undefined, absence: 'dead' };
  const rows = [row(5, stale, false), row(1, newest), row(2, newest), down, row(4, newest)];
  expect(formatCluster(rows, style)).toContain('2 of 3 voters are serving, quorum is 2');
  expect(formatCluster(rows, style)).toContain('server 5 is not a member');
  expect(rows.map((each) => jsonServer(each, rows)['member'])).toEqual(['no', 'voter', 'voter', 'voter', 'observer']);
});

test('a removal warns of a cluster that tolerates no failure', () => {
  const voters = [member(2), member(3), member(4)];
  expect(removalWarnings(listOf(voters, { failuresTolerated: 1 }))).toEqual([]);
  expect(removalWarnings(listOf(voters))).toEqual([expect.stringContaining('if one more voter fails')]);
  expect(removalWarnings(listOf(voters.slice(1), { failuresTolerated: undefined }))).toHaveLength(1);
});
