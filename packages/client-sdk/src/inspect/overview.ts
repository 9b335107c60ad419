import { MemberRole } from '@zkl/protocol/lean';
import type { MemberReport, OverviewResponse } from '@zkl/protocol/lean-inspect';
import type { LevelMember, Member, ServerStatus } from '../base/api/cluster-results.ts';
import { MalformedReply, requireHeader } from '../engine/cluster/unary-request.ts';
import { fieldsOf, toClusterMembers, toServerRole, toServerStatus } from '../engine/codec/cluster-codec.ts';
import { toClusterLevel } from '../engine/codec/level-codec.ts';
import { clockNotes } from './clock-skew-notes.ts';
import type { DigestComparison, MemberOverview, Note, Overview } from './overview-types.ts';
import type { Finding } from './facts/diagnosis-types.ts';
import { securityNotes } from './security-notes.ts';

export function toOverview(reply: OverviewResponse): Overview {
  if (reply.memberList === undefined) throw new MalformedReply('The reply has no member list');
  const list = toClusterMembers(reply.memberList);
  const level = toClusterLevel(reply);
  const members = list.members.map((member) =>
    toMemberOverview(
      member,
      reply.reports.find(({ status }) => status?.serverId === member.serverId),
      level.members.find(({ serverId }) => serverId === member.serverId),
    ),
  );
  const statuses = members.flatMap(({ status }) => status ?? []);
  const [newest] = statuses.filter(({ serving }) => serving).sort((a, b) => b.epoch - a.epoch);
  return {
    ...list,
    serverId: requireHeader(reply.header).serverId,
    nowMs: reply.nowMs,
    leaderId: newest?.leaderId ?? 0,
    epoch: newest?.epoch ?? list.epoch,
    members,
    removedIds: reply.removedIds,
    memberChanges: reply.memberChanges.map(({ role, ...change }) => ({
      ...fieldsOf(change),
      role: role === MemberRole.VOTER ? 'voter' : role === MemberRole.OBSERVER ? 'observer' : undefined,
    })),
    level,
    seconds: reply.seconds.map(fieldsOf),
    changesSinceMs: reply.changesSinceMs || undefined,
    digests: compareDigests(statuses),
    notes: [...servingNotes(statuses), ...clockNotes(statuses), ...securityNotes(statuses)],
  };
}

function toMemberOverview(
  member: Member,
  report: MemberReport | undefined,
  known: LevelMember | undefined,
): MemberOverview {
  const status = report?.status && {
    ...toServerStatus(report.status, member.address),
    sessions: report.status.sessions,
    sessionsAttached: report.status.sessionsAttached,
    watches: report.status.watches,
    dataBytes: Number(report.dataBytes),
    dataBytesMax: Number(report.dataBytesMax),
  };
  return {
    ...member,
    joining: member.role === 'observer' && member.wantsVote,
    status,
    absence: status ? undefined : member.connected ? 'noResponse' : 'unreachable',
    version: status?.version ?? known?.version,
    roleChanges: (report?.roleChanges ?? []).map((change) => ({
      ...fieldsOf(change),
      role: toServerRole(change.role),
    })),
  };
}

/** One note for each server that says why it does not serve, or why it rejects writes. */
export function servingNotes(statuses: readonly ServerStatus[]): Note[] {
  return servingFindings(statuses).map(({ note }) => note);
}

/** {@link servingNotes}, with the problem that each note is about. */
export function servingFindings(statuses: readonly ServerStatus[]): Finding[] {
  const find = (name: Finding['name'], what: string, field: 'notServing' | 'writesRefused'): Finding[] =>
    statuses
      .filter((one) => one[field] !== '')
      .map((one) => ({
        name,
        servers: [one.serverId],
        note: [`server ${one.serverId} ${what}: ${one[field]}`, 'bad'],
      }));
  return [
    ...find('ZklNotServing', 'is not serving', 'notServing'),
    ...find('ZklWritesRefused', 'refuses writes', 'writesRefused'),
  ];
}

/** @returns undefined if `statuses` is empty, or the servers report no digest for a common zxid. */
export function compareDigests(statuses: readonly ServerStatus[]): DigestComparison | undefined {
  const known = statuses.map(
    (status) =>
      new Map([...status.digests, { zxid: status.digestZxid, digest: status.digest }].map((d) => [d.zxid, d.digest])),
  );
  const common = [...(known[0]?.keys() ?? [])].filter((zxid) => known.every((digests) => digests.has(zxid)));
  if (common.length === 0) return undefined;
  const zxid = common.reduce((a, b) => (a > b ? a : b));
  const digests = new Map(statuses.map((status, index) => [status.serverId, known[index]?.get(zxid) ?? '']));
  return { zxid, equal: new Set(digests.values()).size === 1, digests };
}
