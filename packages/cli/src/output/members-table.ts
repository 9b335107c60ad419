import type { ClusterMembers, Member, ServerStatus } from '@zkl/client-sdk';
import type { Problem } from '@zkl/console/internal/problems';
import { voterIdsOf } from '../local-cluster/members/newest-member-list.ts';
import type { JsonObject } from './output.ts';
import { countOf } from './stat.ts';
import type { Style } from './style.ts';
import { formatTable } from './table.ts';
import { wrap } from './wrap.ts';
import { hexZxid } from '../base/format-zxid.ts';

const head = ['id', 'address', 'role', 'in sync', 'lag'];

/** Formats the member list, and below it how many failures the cluster tolerates. */
export function formatMembers(list: ClusterMembers, style: Style, columns?: number): string {
  const rows = list.members.map((member) => cells(member, list, style));
  const table = formatTable(head, rows, style, { columns, optional: ['lag', 'address'] });
  const lines = [tolerance(list), ...notes(list)].map(([text, how]) => style[how](wrap(text, columns ?? Infinity)));
  return [table, ...lines].join('\n');
}

/** The JSON form of the member list. What only the leader knows is null from other servers. */
export function jsonMembers(list: ClusterMembers): JsonObject {
  return {
    server: list.serverId,
    leader: list.leaderId || null,
    epoch: list.epoch,
    membersZxid: hexZxid(list.membersZxid),
    changing: list.changing,
    failuresTolerated: list.failuresTolerated ?? null,
    members: list.members.map(({ serverId, health, ...member }) => ({
      id: serverId,
      ...member,
      counts: health?.counts ?? null,
      lagBytes: health?.lagBytes ?? null,
      silentMs: health?.silentMs ?? null,
    })),
  };
}

/**
 * The risks that a removal leaves.
 *
 * @param after - The member list after the removal, if it could be read.
 */
export function removalWarnings(after: ClusterMembers | undefined): string[] {
  // A new leader may not report the health yet.
  const isFragile = after !== undefined && (after.failuresTolerated === 0 || voterIdsOf(after).length < 3);
  return isFragile
    ? ['the cluster stops serving if one more voter fails: add a server, or start those that are down']
    : [];
}

/** Each server checks only its own policy, so one server with another policy exposes the data. */
export function policyWarnings(
  servers: readonly Pick<ServerStatus, 'serverId' | 'security'>[],
  problems: readonly Problem[],
): string[] {
  if (problems.every(({ name }) => name !== 'ZklPoliciesDiffer')) return [];
  const open = servers.filter(({ security }) => !security?.policyDigest).map(({ serverId }) => serverId);
  return [
    open.length === 0
      ? 'the servers have different policies: see `status`'
      : `no policy on server ${open.join(', ')}, where every caller has full access: restart with the cluster's auth.policyFile`,
  ];
}

function cells({ serverId, address, role, connected, health }: Member, list: ClusterMembers, style: Style): string[] {
  const front = [String(serverId), address, serverId === list.leaderId ? `${role}, ${style.good('leader')}` : role];
  if (health === undefined) return [...front, '', ''];
  if (!connected) return [...front, style.bad(`no, silent for ${Math.round(health.silentMs / 1_000)} s`), ''];
  const lag = health.lagBytes === 0 ? '-' : `${health.lagBytes.toLocaleString('en')} bytes`;
  return [...front, health.counts ? 'yes' : style.warn('no'), lag];
}

type Line = [text: string, how: keyof Style];

function tolerance(list: ClusterMembers): Line {
  const { members, failuresTolerated, leaderId, serverId } = list;
  const voters = voterIdsOf(list).length;
  const observers = members.length - voters;
  const size = `${countOf(voters, 'voter')}${observers === 0 ? '' : ` and ${countOf(observers, 'observer')}`}`;
  if (failuresTolerated === 0) return [`${size}; the cluster stops serving if one more voter fails`, 'warn'];
  if (failuresTolerated !== undefined)
    return [`${size}; the cluster tolerates the loss of ${countOf(failuresTolerated, 'voter')}`, 'good'];
  if (leaderId === 0)
    return [`${size}, according to server ${serverId}, which has no leader: see \`status\` for the cause`, 'bad'];
  const why =
    leaderId === serverId
      ? 'the leader does not report their health: it is not serving yet'
      : `only the leader, server ${leaderId}, reports their health`;
  return [`${size}, according to server ${serverId}; ${why}`, 'warn'];
}

function notes(list: ClusterMembers): Line[] {
  const idsOf = (test: (member: Member) => boolean): number[] =>
    list.members.filter(test).map(({ serverId }) => serverId);
  const spare = idsOf(({ role, wantsVote, health }) => role === 'observer' && wantsVote && health?.counts === true);
  const [silent] = idsOf(({ role, connected }) => role === 'voter' && !connected);
  const [joining] = idsOf(
    ({ role, wantsVote, connected, health }) =>
      role === 'observer' && wantsVote && connected && health?.counts === false,
  );
  const behind = idsOf(({ connected, health }) => connected && health?.counts === false);
  const lines = behind.map((id): Line => [
    `server ${id} has not caught up, or has a disk problem: see \`status\``,
    'warn',
  ]);
  if (list.changing) lines.push(['a membership change is in progress', 'warn']);
  else if (spare.length > 0 && silent !== undefined) {
    const when = `after timing.replaceAfterMs of silence, or at once with \`members remove ${silent}\``;
    lines.push([`server ${spare[0]} replaces voter ${silent} ${when}`, 'plain']);
  } else if (spare.length === 1 && voterIdsOf(list).length % 2 === 1) {
    const when = joining === undefined ? 'another server joins' : `server ${joining} has caught up`;
    lines.push([`server ${spare[0]} becomes a voter when ${when}, or when a voter is lost`, 'plain']);
  }
  return lines;
}
