import { setTimeout as delay } from 'node:timers/promises';
import type { Client, ClusterMembers, ServerStatus, ZklError } from '@zkl/client-sdk';
import { readDataFacts, readOverview, type FullOverview } from '@zkl/client-sdk/internal/facts';
import { errorPartsOf } from '@zkl/client-sdk/internal/tools';
import { witnessOfLeader } from '@zkl/console/internal';
import type { ClusterFacts, MemberFacts } from '@zkl/console/internal/problems';
import { groupByHistory, statusesOf, type ServerRow } from '../output/server-row.ts';
import { changedList, newestList } from '../local-cluster/members/newest-member-list.ts';

/** How long a server that has reported its status may take for a further response. */
const FOLLOW_UP_TIMEOUT_MS = 2_000;
/** Time for a slow disk to be measured. */
const DISK_WAIT_MS = 500;

export interface ReadStatusOptions {
  readonly signal: AbortSignal;
  /** For the status of each server. Default: 2 s. */
  readonly timeoutMs?: number | undefined;
  /** How long a server may scan its data for problems. Undefined if problems are not wanted. */
  readonly scanWaitMs?: number | undefined;
  /**
   * Which servers to ask directly if their report was too late for the overview. With `all`, also
   * those whose disk was.
   */
  readonly asksAgain?: 'serving' | 'all' | undefined;
  /** The user gave no endpoints. */
  readonly hasDefaultEndpoints: boolean;
}

/** One look at all servers. */
export interface ClusterStatus {
  readonly rows: readonly ServerRow[];
  readonly facts: ClusterFacts;
  /** Whether a membership change is in progress. */
  readonly isChanging: boolean;
  /** Set if no server has responded. */
  readonly failure: ZklError | undefined;
}

/**
 * Asks every server for its status, and then sends all further requests at once.
 *
 * @throws ZklError if every server rejects this client. A table would show them all as down.
 */
export async function readStatus(client: Client, options: ReadStatusOptions): Promise<ClusterStatus> {
  const { signal, timeoutMs, scanWaitMs } = options;
  const reports = await client.cluster.statusAll({ signal, timeoutMs });
  const errors = reports.flatMap((report) => (report.kind === 'failed' ? report.error : []));
  const failures = errors.length === reports.length ? errors : [];
  const refusal = failures.find(({ code }) =>
    ['NO_AUTH', 'CREDENTIALS_REFUSED', 'TLS_FAILED', 'BAD_ARGUMENTS'].includes(code),
  );
  if (refusal) throw refusal;

  const statuses = reports.flatMap((report) => (report.kind === 'ok' ? report.status : []));
  const witness = witnessOfLeader(statuses);
  const call = { signal, timeoutMs: FOLLOW_UP_TIMEOUT_MS, address: (witness ?? statuses[0])?.address };
  const running = statuses.flatMap(({ peers }) => peers.filter(({ connected }) => connected));
  const isOneHidden = running.some((peer) => statuses.every(({ serverId }) => serverId !== peer.serverId));
  const rowOf = async (report: (typeof reports)[number]): Promise<ServerRow> => {
    const { address, serverId: id } = report;
    if (report.kind === 'failed') {
      const { variant, hint, message } = errorPartsOf(report.error);
      const isTokenWithheld = variant === 'clearText';
      const isAtConnectionLimit = report.error.code === 'TOO_MANY_CONNECTIONS';
      const limit = { isAtConnectionLimit, limitHint: isAtConnectionLimit ? (hint ?? message) : undefined };
      return { id, address, status: undefined, absence: report.error.message, isTokenWithheld, ...limit };
    }
    const asked = { endpoint: address, signal, timeoutMs: FOLLOW_UP_TIMEOUT_MS };
    const memberList = await client.cluster.members(asked).catch(() => undefined);
    return { id, address, status: report.status, memberList, absence: undefined };
  };
  const [all, anyOverview, data] = await Promise.all([
    Promise.all(reports.map(rowOf)),
    statuses.length > 0 && (isOneHidden || scanWaitMs !== undefined)
      ? readOverview(client, call).catch(() => undefined)
      : undefined,
    witness === undefined || scanWaitMs === undefined
      ? 'no server has the current data'
      : readDataFacts(client, scanWaitMs, { ...call, timeoutMs: scanWaitMs + FOLLOW_UP_TIMEOUT_MS }),
  ]);

  // A shell keeps the addresses that its local cluster had when the shell connected.
  const changed = options.hasDefaultEndpoints ? changedList(all) : undefined;
  const kept = all.filter(
    (row) => row.status ?? changed?.members.some(({ address }) => address === row.address) ?? true,
  );
  const isForeign = statuses.some(({ history }) => history !== undefined && history !== anyOverview?.history);
  const overview = isForeign ? undefined : anyOverview;
  const rows = kept.map((row) => withReportedStatus(row, overview));
  const { isChanging, ...quorum } = quorumOf(rows, overview);
  const groups = groupByHistory(rows).map((group) => statusesOf(group.rows).map(({ serverId }) => serverId));
  const completed = overview && (await withLateReports(client, statuses, overview, options));
  const facts: ClusterFacts = {
    ...quorum,
    nowMs: Date.now(),
    reports: completed ?? overview?.reports ?? [],
    level: overview?.level,
    duplicateIds: duplicateIdsOf(rows),
    data,
    ...(groups.length > 1 && { separateClusters: groups }),
  };
  return { rows, facts, isChanging, failure: failures[0] };
}

/**
 * An overview waits only briefly for each server, and each server for its disk. So it often lacks
 * a server that is overloaded, and the free space of a disk that is slow.
 */
async function withLateReports(
  client: Client,
  statuses: readonly ServerStatus[],
  { reports }: FullOverview,
  { signal, asksAgain }: ReadStatusOptions,
): Promise<FullOverview['reports']> {
  const asked = statuses.map(async ({ serverId, address, serving }) => {
    const first = reports.find((report) => report.serverId === serverId);
    if (first !== undefined && !isUnmeasured(first)) return [];
    if (asksAgain !== 'all' && !(asksAgain === 'serving' && serving && first === undefined)) return [];
    if (first !== undefined) await delay(DISK_WAIT_MS, undefined, { signal }).catch(() => undefined);
    const own = await readOverview(client, { signal, address, timeoutMs: FOLLOW_UP_TIMEOUT_MS }).catch(() => undefined);
    return own?.reports.filter((report) => report.serverId === serverId) ?? [];
  });
  const late = (await Promise.all(asked)).flat();
  return [...new Map([...reports, ...late].map((report) => [report.serverId, report])).values()];
}

/** Whether a later report of a server may say more about its disk. */
function isUnmeasured({ diagnostics }: FullOverview['reports'][number]): boolean {
  if (diagnostics === undefined || diagnostics.directoryFault) return false;
  return diagnostics.diskSizeBytes === 0 || diagnostics.directoryFault === undefined;
}

function duplicateIdsOf(rows: readonly ServerRow[]): NonNullable<ClusterFacts['duplicateIds']> {
  const asked = rows.filter(({ status, via }) => status !== undefined && via === undefined);
  return [...new Set(statusesOf(asked).map(({ serverId }) => serverId))]
    .map((serverId) => ({ serverId, addresses: asked.flatMap((row) => (row.id === serverId ? row.address : [])) }))
    .filter(({ addresses }) => addresses.length > 1);
}

/**
 * Completes the row of a server that runs but cannot be asked from here, as behind a tunnel or when
 * the token may not be sent to it, with what another server has learned from it.
 */
function withReportedStatus(row: ServerRow, overview: FullOverview | undefined): ServerRow {
  const reported = row.status ? undefined : overview?.members.find(({ serverId }) => serverId === row.id)?.status;
  return reported ? { ...row, status: reported, via: overview?.serverId } : row;
}

type Quorum = Pick<ClusterFacts, 'members' | 'leaderId' | 'failuresTolerated' | 'formerMembers'>;

/** Joins the rows with the best member list, so that a member without a row is not overlooked. */
function quorumOf(rows: readonly ServerRow[], overview: FullOverview | undefined): Quorum & { isChanging: boolean } {
  const statuses = statusesOf(rows);
  const witness = witnessOfLeader(statuses);
  const leaderId = (witness?.role === 'leading' ? witness.serverId : witness?.leaderId) ?? 0;
  // Only the leader's list has the health of the members.
  const list: Pick<ClusterMembers, 'members' | 'changing' | 'failuresTolerated'> | undefined =
    rows.find(({ id, status }) => id === leaderId && status?.serving)?.memberList ??
    (overview?.failuresTolerated === undefined ? newestList(rows) : overview);
  const factsOf = (serverId: number, address: string): Omit<MemberFacts, 'role' | 'health' | 'joining'> => {
    const withId = statuses.filter((each) => each.serverId === serverId);
    const status = withId.find(({ serving }) => serving) ?? withId[0];
    const refusing = rows.find((row) => row.isAtConnectionLimit && (row.id === serverId || row.address === address));
    const limit = { isAtConnectionLimit: refusing !== undefined, limitHint: refusing?.limitHint };
    return { serverId, address, status, absence: status ? undefined : 'noResponse', ...limit };
  };
  const members =
    list?.members.map(({ serverId, address, role, wantsVote, health }): MemberFacts => ({
      ...factsOf(serverId, address),
      ...{ role, health, joining: role === 'observer' && wantsVote },
    })) ??
    rows.map(({ id = 0, address }): MemberFacts => ({
      ...factsOf(id, address),
      ...{ role: 'voter', health: undefined, joining: false },
    }));
  return {
    members,
    leaderId,
    failuresTolerated: list?.failuresTolerated,
    formerMembers: statuses.map(({ serverId }) => serverId).filter((id) => members.every((one) => one.serverId !== id)),
    isChanging: list?.changing === true,
  };
}
