import type { ClusterMembers, ServerStatus } from '@zkl/client-sdk';
import {
  clockNotes,
  compareDigests,
  escapeControls,
  securityNotes,
  servingNotes,
  type Note,
} from '@zkl/client-sdk/inspect';
import { majorityOf, witnessOfLeader } from '@zkl/console/internal';
import type { Problem } from '@zkl/console/internal/problems';
import { rewriteCommandHint, rewriteScriptHint } from '@zkl/server/internal/command-line';
import { changedList, newestList, voterIdsOf } from '../local-cluster/members/newest-member-list.ts';
import { lagOf } from '../local-cluster/members/member-status.ts';
import { formatProblems } from './problem-list.ts';
import { groupByHistory, statusesOf, type HistoryGroup, type ServerRow } from './server-row.ts';
import type { JsonObject } from './output.ts';
import { countOf } from './stat.ts';
import type { Style } from './style.ts';
import { formatTable } from './table.ts';
import { wrap } from './wrap.ts';
import { counterOf, epochOf, formatZxid, hexZxid } from '../base/format-zxid.ts';

const head = ['id', 'address', 'pid', 'role', 'member', 'epoch', 'logged', 'committed', 'applied', 'digest', 'lag'];

/** The columns to drop on a narrow terminal, in this order. */
const optional = ['committed', 'logged', 'pid', 'digest', 'address', 'epoch', 'applied'];

const NO_MAJORITY =
  'start the servers that are down; if their data is permanently lost, restore the cluster from a surviving data directory or a backup: see `zkl-server restore --help`';

/**
 * Formats the table of servers, and a summary: the leader, whether there is a quorum, and whether
 * the states are equal. Servers with different cluster UUIDs are separate clusters, and get
 * separate tables.
 *
 * @param columns - The maximum width; undefined: unlimited.
 * @param problems - They come last. A line of the summary that is one of them moves there.
 */
export function formatCluster(
  rows: readonly ServerRow[],
  style: Style,
  columns?: number,
  problems: readonly Problem[] = [],
): string {
  return [formatGroups(rows, style, columns, problems), ...formatProblems(problems, style, columns)].join('\n');
}

function formatGroups(
  rows: readonly ServerRow[],
  style: Style,
  columns: number | undefined,
  problems: readonly Problem[],
): string {
  const groups = groupByHistory(rows);
  // The rows may include a mapped port that does not respond, or lack undiscovered members.
  const size = newestList(rows)?.members.length ?? rows.length;
  if (groups.length < 2) return formatGroup(rows, size, style, columns, true, problems);
  const silent = rows.filter(({ status }) => status === undefined);
  const first = `THESE SERVERS FORM ${groups.length} SEPARATE CLUSTERS, with different cluster UUIDs: first check the addresses that you gave; if all should form one cluster, decide which is the right one`;
  return [
    style.bad(wrap(first, columns ?? Infinity)),
    ...restoreNote(groups).map((note) => wrap(note, columns ?? Infinity)),
    ...groups.map((group) => {
      // The size of this cluster according to its first server: that server's peers, plus itself.
      const members = (group.rows[0]?.status?.peers.length ?? 0) + 1;
      const name = style.strong(wrap(nameOf(group), columns ?? Infinity));
      return `\n${name}\n${formatGroup(group.rows, members, style, columns)}`;
    }),
    ...(silent.length === 0 ? [] : [`\nno answer\n${tableOf(silent, [], style, columns)}`]),
  ].join('\n');
}

/** Each restore skips at least 65,536 epochs, so it raises the upper 16 bits of a zxid. */
function restoreNote(groups: readonly HistoryGroup[]): string[] {
  const restoresOf = ({ rows }: HistoryGroup): number =>
    Math.max(...rows.map(({ status }) => Number((status?.appliedZxid ?? 0n) >> 48n)));
  const [last, before] = groups.toSorted((a, b) => restoresOf(b) - restoresOf(a));
  if (last?.history === undefined || before === undefined || restoresOf(last) === restoresOf(before)) return [];
  return [
    `Cluster UUID ${last.history.slice(0, 8)} is the restored one. To continue with it, stop the other servers and move their data directories away. If they have a leader, stop all servers and run the restore again.`,
  ];
}

function nameOf({ history, clusterId }: HistoryGroup): string {
  return history === undefined
    ? `cluster ${clusterId}, no cluster UUID reported`
    : `cluster UUID ${history}, cluster ${clusterId}`;
}

/**
 * @param members - How many servers the cluster has.
 * @param isOnly - Whether it is the only cluster. One of several may be the one to abandon.
 */
function formatGroup(
  rows: readonly ServerRow[],
  members: number,
  style: Style,
  columns: number | undefined,
  isOnly = false,
  problems: readonly Problem[] = [],
): string {
  const statuses = statusesOf(rows);
  const table = tableOf(rows, statuses, style, columns);
  const lines = [
    ...summary(members, rows, isOnly),
    ...viaNotes(rows),
    ...clockNotes(statuses),
    ...securityNotes(statuses),
  ]
    .filter(([text]) => problems.every(({ message }) => message !== text))
    .map(([text, how]) =>
      style[how](
        columns === undefined ? wrap(rewriteScriptHint(text), Infinity) : wrap(rewriteCommandHint(text), columns),
      ),
    );
  return [table, style.quiet('zxids as epoch:counter'), ...lines].join('\n');
}

/** Explains the rows of servers that may be running, but that this client could not ask. */
function viaNotes(rows: readonly ServerRow[]): Note[] {
  return rows.flatMap(({ id, address, via, absence = '', isTokenWithheld = false }): Note[] => {
    if (via === undefined && !isTokenWithheld) return [];
    const name = id === undefined ? address : `server ${id}`;
    const reported = via === undefined ? '' : `, so server ${via} reported its status`;
    const reason = isTokenWithheld
      ? `a bearer token cannot be sent to ${address} in clear text; use TLS, or add a loopback address to --endpoints`
      : escapeControls(absence);
    return [[`${name} cannot be asked from here${reported}: ${reason}`, via === undefined ? 'warn' : 'plain']];
  });
}

function tableOf(
  rows: readonly ServerRow[],
  statuses: readonly ServerStatus[],
  style: Style,
  columns: number | undefined,
): string {
  return formatTable(
    head,
    rows.map((row) => cells(row, statuses, style, changedList(rows))),
    style,
    { columns, optional },
  );
}

/** The JSON form of one row of the table. */
export function jsonServer(row: ServerRow, rows: readonly ServerRow[]): JsonObject {
  const { id, address, pid, status, absence } = row;
  const groups = groupByHistory(rows);
  const group = groups.find((each) => each.rows.includes(row));
  const member = membershipOf(id, newestList((groups.length === 1 ? groups[0] : group)?.rows ?? []));
  if (!status) return { id, address, pid, role: 'down', member, serving: false, reason: absence };
  const statuses = statusesOf(group?.rows ?? []);
  const comparison = compareDigests(statuses);
  return {
    id,
    address,
    pid,
    role: status.role,
    member,
    serving: status.serving,
    epoch: status.epoch,
    leader: status.leaderId || null,
    lastLogged: hexZxid(status.lastLoggedZxid),
    committed: hexZxid(status.committedZxid),
    applied: hexZxid(status.appliedZxid),
    ...{ digest: status.digest, digestZxid: hexZxid(status.digestZxid) },
    comparedDigest: comparison?.digests.get(status.serverId),
    comparedZxid: comparison && hexZxid(comparison.zxid),
    lag: lagOf(status, statuses),
    history: status.history,
    znodes: status.znodes,
    logBytes: status.logBytes,
    snapshot: hexZxid(status.snapshotZxid),
    uptimeMs: status.uptimeMs,
    notServing: status.notServing === '' ? undefined : status.notServing,
    writesRefused: status.writesRefused === '' ? undefined : status.writesRefused,
    version: status.version,
    via: row.via,
    clock: status.clock && { ...status.clock },
    security: status.security && { ...status.security },
  };
}

function membershipOf(id: number | undefined, list: ClusterMembers | undefined): string | undefined {
  if (id === undefined || list === undefined) return undefined;
  return list.members.find(({ serverId }) => serverId === id)?.role ?? 'no';
}

function cells(
  { id, address, pid, status, absence }: ServerRow,
  all: readonly ServerStatus[],
  style: Style,
  list: ClusterMembers | undefined,
): string[] {
  const member = membershipOf(id, list) ?? '';
  const front = [id === undefined ? '?' : String(id), address];
  if (!status) return [...front, '', style.bad(absenceWord(absence)), member, '', '', '', '', '', ''];
  const { role, serving, epoch, lastLoggedZxid, committedZxid, appliedZxid } = status;
  const shown = serving ? role : `${role}, not serving`;
  return [
    ...[...front, pid === undefined ? '' : String(pid)],
    role === 'leading' && serving ? style.good(shown) : serving ? shown : style.warn(shown),
    ...[member, String(epoch), brief(lastLoggedZxid), brief(committedZxid), brief(appliedZxid)],
    (compareDigests(all)?.digests.get(status.serverId) ?? '').slice(0, 8),
    lag(status, all),
  ];
}

function absenceWord(absence = ''): string {
  if (absence === 'stopped' || absence === 'dead') return absence;
  return /^(?:NO_AUTH|CREDENTIALS_REFUSED|TLS_FAILED)\b/.exec(absence)?.[0] ?? 'no answer';
}

function lag(status: ServerStatus, all: readonly ServerStatus[]): string {
  const behind = lagOf(status, all);
  if ('epochs' in behind) return countOf(behind.epochs, 'epoch');
  return behind.writes === 0 ? '-' : countOf(behind.writes, 'write');
}

/** The summary lines below the table, each with its style. */
function summary(size: number, rows: readonly ServerRow[], isOnly: boolean): Note[] {
  const [statuses, list] = [statusesOf(rows), changedList(rows)];
  const witness = witnessOfLeader(statuses);
  const [leader, follower] = witness?.role === 'leading' ? [witness] : [undefined, witness];
  const ids = list && voterIdsOf(list);
  const voters = statuses.filter(({ serverId }) => ids?.includes(serverId) ?? true);
  const serving = voters.filter((status) => status.serving).length;
  const needed = majorityOf(ids?.length ?? size);
  const all = ids === undefined ? `${size} servers` : `${ids.length} voters`;
  const refusing = rows.filter(({ status, isAtConnectionLimit }) => !status && isAtConnectionLimit).length;
  if (witness === undefined && refusing >= needed)
    return [[`the leader is unknown: ${refusing} of ${all} refuse the connection, having too many`, 'bad']];
  const lines: Note[] = [
    leader
      ? [
          `server ${leader.serverId} leads in epoch ${leader.epoch}; ${serving} of ${all} are serving, quorum is ${needed}`,
          'plain',
        ]
      : follower
        ? [
            `server ${follower.serverId} follows server ${follower.leaderId}, whose status is not available from here; ${voters.length} of ${all} respond`,
            'warn',
          ]
        : [
            `no leader: writes and linearizable reads wait; ${voters.length} of ${all} respond, quorum is ${needed}`,
            'bad',
          ],
  ];
  if (isOnly && !leader && !follower && statuses.length > 0 && voters.length < needed)
    lines.push([NO_MAJORITY, 'warn']);
  const comparison = compareDigests(statuses);
  if (comparison && statuses.length > 1) {
    const at = `at zxid ${formatZxid(comparison.zxid)}`;
    if (comparison.equal)
      lines.push([`the digests of all ${statuses.length} servers are equal ${at}: they hold the same state`, 'good']);
    else
      lines.push([
        `THE DIGESTS DIFFER ${at}: the states of the servers have diverged; keep the data directories and report a bug`,
        'bad',
      ]);
  }
  const outsiders = statuses.filter(({ serverId }) => membershipOf(serverId, list) === 'no');
  for (const { serverId } of outsiders)
    lines.push([`server ${serverId} is not a member: stop it, or restart it to rejoin`, 'warn']);
  return [...lines, ...servingNotes(statuses.filter((status) => !outsiders.includes(status)))];
}

function brief(zxid: bigint): string {
  return `${epochOf(zxid)}:${counterOf(zxid)}`;
}
