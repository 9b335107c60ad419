import type { ServerStatus } from '@zkl/client-sdk';
import { compareDigests, escapeControls } from '@zkl/client-sdk/inspect';
import {
  clockFindings,
  securityFindings,
  servingFindings,
  THRESHOLDS,
  type DataFacts,
  type ServerReport,
} from '@zkl/client-sdk/internal/facts';
import { bytes } from '../texts/format-bytes.ts';
import { shellQuote } from '../texts/shell-quote.ts';
import { pageOf, PROBLEMS, type ProblemName, type Severity } from './problem-catalog.ts';
import { dataSizeOf } from './data-size.ts';
import { describeDeadlock } from './deadlocks.ts';
import type { ClusterFacts, MemberFacts } from './cluster-facts.ts';
import { disconnectedVotersOf, indispensableVotersOf } from './election-failure-tolerance.ts';
import { isLeaderUnknown, isServing, majorityOf, memberStateOf, spareVotersOf } from './quorum.ts';

type Diagnostics = NonNullable<ServerReport['diagnostics']>;
type FullQuota = DataFacts['fullQuotas'][number];

/** Something that needs an operator. Its texts have no control characters. */
export interface Problem {
  readonly name: ProblemName;
  readonly severity: Severity;
  readonly servers: readonly number[];
  readonly paths: readonly string[];
  readonly message: string;
  /** What to do. Its commands are in backticks, and are quoted for a POSIX shell. */
  readonly remedy: string;
  readonly page: string;
}

/** A problem before it gets the words of its kind. */
interface Found {
  readonly name: ProblemName;
  readonly message: string;
  readonly servers?: readonly number[];
  readonly paths?: readonly string[];
  /** The words for the remedy's SESSION and LIMITS. */
  readonly values?: Readonly<Record<string, string>>;
  /** Replaces the remedy of the kind, if that does not apply or there is a better one. */
  readonly remedy?: string | undefined;
}

/** The disk of a developer's machine is often this full, and a local cluster needs little of it. */
const DEVELOPMENT_FREE_BYTES_MIN = 2 ** 30;

/**
 * The problems that one look at a cluster shows, the most severe first.
 *
 * @param spell - Adapts each command of a remedy, in its backticks, to how the program was started.
 */
export function findProblems(facts: ClusterFacts, spell: (command: string) => string = String): Problem[] {
  const order = Object.keys(PROBLEMS);
  return findAll(facts)
    .sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
    .map(({ name, message, servers = [], paths = [], values, remedy = PROBLEMS[name].remedy }) => {
      const words: Record<string, string> = { ID: servers.join(' '), PATH: shellQuote(paths[0] ?? '/'), ...values };
      const fill = (command: string): string =>
        command.replace(/\b(?:ID|PATH|SESSION|LIMITS)\b/g, (word) => words[word] ?? word);
      return {
        name,
        severity: PROBLEMS[name].severity,
        servers,
        paths,
        message: escapeControls(message),
        remedy: remedy.replace(/`[^`]+`/g, (command) => spell(fill(command))),
        page: pageOf(name),
      };
    });
}

function findAll(facts: ClusterFacts): Found[] {
  const { separateClusters, nowMs, data } = facts;
  // Everything else compares or counts the servers of one cluster.
  if (separateClusters !== undefined) {
    const message = `the servers form separate clusters: ${separateClusters.map(named).join('; ')}`;
    return [{ name: 'ZklSeparateClusters', message, servers: separateClusters.flat() }];
  }
  const statuses = facts.members.flatMap(({ status }) => status ?? []);
  const findings = [...servingFindings(statuses), ...clockFindings(statuses), ...securityFindings(statuses, nowMs)];
  return [
    ...findings.flatMap(({ name, servers, note: [message] }) => (name ? { name, servers, message } : [])),
    ...(isLeaderUnknown(facts) ? [] : facts.leaderId === 0 ? noLeader(facts) : missingMembers(facts)),
    ...connectionLimits(facts.members),
    ...disconnectedVoters(facts),
    ...duplicates(facts),
    ...(facts.formerMembers ?? []).map((id): Found => ({
      name: 'ZklNotServing',
      servers: [id],
      message: `server ${id} is not a member: stop it, or restart it to rejoin`,
    })),
    ...divergence(statuses, facts.reports),
    ...facts.reports.flatMap(({ serverId, diagnostics }) =>
      diagnostics ? ofServer(serverId, diagnostics, nowMs) : [],
    ),
    ...leaderChanges(facts.reports),
    ...dataSize(facts.reports),
    ...bootstrap(facts.reports),
    ...levelBehind(facts),
    ...(typeof data === 'string' ? [] : inData(data)),
  ];
}

function noLeader({ members, isLocal }: ClusterFacts): Found[] {
  const voters = members.filter(({ role }) => role === 'voter');
  const absent = voters.filter(({ status }) => status === undefined);
  if (!isLocal && members.length === 1 && absent[0]?.serverId === 0) {
    // The server has never named its members, so the others may well be serving.
    const message = `no leader is known: no response from ${located(absent[0])}, the only address`;
    const remedy = 'Start that server if it is down. If the cluster has more servers, give all their addresses.';
    return [{ name: 'ZklNoLeader', servers: [], message, remedy }];
  }
  const cause =
    absent.length === 0
      ? 'all voters respond, but have not elected one'
      : `no response from ${absent.map(located).join(', ')}`;
  return [
    {
      name: 'ZklNoLeader',
      servers: absent.flatMap(({ serverId }) => serverId || []),
      message: `there is no leader, which needs ${majorityOf(voters.length)} of ${voters.length} voters: ${cause}`,
      remedy: isLocal && absent.length > 0 ? 'Start the servers that are down with `zkl cluster restart`.' : undefined,
    },
  ];
}

/** `zkl clients`, which the usual remedy names, would be refused too. */
function connectionLimits(members: readonly MemberFacts[]): Found[] {
  return members
    .filter(({ status, isAtConnectionLimit }) => status === undefined && isAtConnectionLimit)
    .map((member) => ({
      name: 'ZklClientLimited',
      servers: member.serverId === 0 ? [] : [member.serverId],
      message: `${located(member)} runs, but refuses this client, having reached a limit on connections${member.limitHint ? `. ${member.limitHint}` : ''}`,
      remedy:
        'The event client_limited in its log names who holds the most connections: stop or fix that application. If the load is intended, raise the limit that this event names.',
    }));
}

/** After a start, a join or an election, a server may serve before it reaches all the others. */
function disconnectedVoters(facts: ClusterFacts): Found[] {
  const hasHadTime = (id: number): boolean =>
    facts.reports.some(({ serverId, servingMs = 0 }) => serverId === id && servingMs > THRESHOLDS.connectMsMax);
  const pairs = disconnectedVotersOf(facts).filter((pair) => pair.every(hasHadTime));
  if (pairs.length === 0) return [];
  const needed = indispensableVotersOf(facts);
  const effect =
    needed.length === 0
      ? 'the cluster may tolerate fewer failures'
      : `the cluster may stop serving without server ${needed.join(' or ')}`;
  const who = pairs.map(([one, other]) => `servers ${one} and ${other}`).join(', and ');
  const servers = [...new Set(pairs.flat())].sort((a, b) => a - b);
  return [{ name: 'ZklVotersDisconnected', servers, message: `${who} cannot reach each other, so ${effect}` }];
}

function duplicates({ duplicateIds = [], members }: ClusterFacts): Found[] {
  return duplicateIds.map(({ serverId, addresses }) => {
    const expected = members
      .filter(({ address }) => addresses.includes(address))
      .map((member) => `server ${member.serverId} at ${member.address}`);
    const list = expected.length === 0 ? '' : `; the member list has ${expected.join(', and ')}`;
    return {
      name: 'ZklNotServing',
      servers: [serverId],
      message: `${addresses.length} servers have the id ${serverId}, at ${addresses.join(' and ')}${list}`,
      remedy:
        'Stop the one that is not at the address that `zkl members` shows for this id. If it should be another member, correct its serverId, and start it with the data directory of that member, or with an empty one and --initial-cluster-state existing.',
    };
  });
}

function missingMembers(facts: ClusterFacts): Found[] {
  const { members, leaderId, isLocal } = facts;
  const missing = members.filter((member) => !isServing(memberStateOf(member, leaderId)));
  const found = missing.flatMap((member): Found[] => {
    const { serverId, status } = member;
    const servers = [serverId];
    if (status === undefined) {
      // Its address responds with the id of another server, which is a problem of its own.
      if (facts.duplicateIds?.some(({ addresses }) => addresses.includes(member.address))) return [];
      const remedy = isLocal ? 'Start it with `zkl cluster restart ID`.' : undefined;
      return [{ name: 'ZklServerAway', servers, message: `${located(member)} does not respond`, remedy }];
    }
    if (status.serving) {
      const message = `${located(member)} has not caught up with the leader, and does not count towards a quorum`;
      return [{ name: 'ZklNotServing', servers, message }];
    }
    // A server that gives a reason is among the findings.
    if (status.notServing !== '') return [];
    const why = status.role === 'looking' ? 'it is not connected to the leader' : 'it has not caught up';
    return [{ name: 'ZklNotServing', servers, message: `${located(member)} is not serving: ${why}` }];
  });
  const lost = missing.filter(({ role }) => role === 'voter').map(({ serverId }) => serverId);
  // One or two voters never tolerate a failure, which is their operator's choice.
  if (members.filter(({ role }) => role === 'voter').length > 2 && lost.length > 0 && spareVotersOf(facts) <= 0) {
    const message = `without ${named(lost)}, the cluster stops serving if one more voter fails`;
    found.push({ name: 'ZklNextLossStops', servers: lost, message });
  }
  return found;
}

function divergence(statuses: readonly ServerStatus[], reports: readonly ServerReport[]): Found[] {
  const comparison = compareDigests(statuses);
  const servers =
    comparison?.equal === false
      ? [...comparison.digests.keys()]
      : reports.flatMap(({ serverId, diagnostics }) => (diagnostics?.stateDiverged ? serverId : []));
  if (servers.length === 0) return [];
  const from = servers.length === 1 ? 'from the others' : 'from each other';
  return [{ name: 'ZklStateDiverged', servers, message: `the replicas differ: ${named(servers)} diverged ${from}` }];
}

function ofServer(serverId: number, diagnostics: Diagnostics, nowMs: number): Found[] {
  const { diskFreeBytes: free, diskSizeBytes: size, pendingWriteMs, authorityExpiresAtMs } = diagnostics;
  const found: Found[] = [];
  const add = (name: ProblemName, text: string, id = serverId): void =>
    void found.push({ name, servers: [id], message: `server ${id}: ${text}` });
  if (diagnostics.directoryFault) add('ZklDataDirectoryLost', diagnostics.directoryFault);
  const hasEnough = diagnostics.isForDevelopment && free > DEVELOPMENT_FREE_BYTES_MIN;
  if (free < size * THRESHOLDS.diskFreeShareMin && !hasEnough) {
    const percent = Math.ceil((100 * (size - free)) / size);
    add('ZklDiskFillsUp', `the disk of its data directory is ${percent} % full, with ${bytes(free)} free`);
  }
  const { freeInodes, inodes, loopStalls } = diagnostics;
  if (freeInodes < Math.min(inodes * THRESHOLDS.diskFreeShareMin, THRESHOLDS.freeInodesMin))
    add('ZklInodesRunOut', `the disk of its data directory has ${freeInodes} of ${inodes} inodes left`);
  if (loopStalls !== undefined && loopStalls.blockedMs > THRESHOLDS.blockedMsMax) {
    const [total, longest] = [Math.round(loopStalls.blockedMs / 1e3), Math.round(loopStalls.longestMs)];
    add('ZklOverloaded', `its event loop was blocked for ${total} of the last 30 s, up to ${longest} ms at a time`);
  }
  if (pendingWriteMs > THRESHOLDS.pendingWriteMsMax)
    add(
      'ZklDiskHangs',
      `its disk hangs: a write to the log has been pending for ${Math.round(pendingWriteMs / 1e3)} s`,
    );
  if (authorityExpiresAtMs > 0 && authorityExpiresAtMs - nowMs < THRESHOLDS.certificateLeftMsMin) {
    const end = `${authorityExpiresAtMs > nowMs ? 'expires' : 'expired'} at ${new Date(authorityExpiresAtMs).toISOString()}`;
    add('ZklCertificateEnds', `the certificate of a CA in its tls.caFile ${end}`);
  }
  for (const { owner, limit, largest } of diagnostics.refusals)
    add('ZklClientLimited', `it refuses ${owner}, having reached ${limit}${largest && `; ${largest} holds the most`}`);
  for (const { serverId: id, lagBytes } of diagnostics.lags)
    if (lagBytes > THRESHOLDS.lagBytesMax) add('ZklFollowerLags', `it lags ${bytes(lagBytes)} behind the leader`, id);
  return found;
}

function leaderChanges(reports: readonly ServerReport[]): Found[] {
  const reasons = reports.flatMap(({ lostLeaderships }) => lostLeaderships);
  if (reasons.length <= THRESHOLDS.leaderChangesMax) return [];
  const servers = reports.flatMap(({ serverId, lostLeaderships }) => (lostLeaderships.length > 0 ? serverId : []));
  servers.sort((a, b) => a - b);
  const why = [...new Set(reasons)].join('; ');
  const message = `${reasons.length} elections in 10 minutes, because ${named(servers)} lost the leadership: ${why}`;
  return [{ name: 'ZklLeaderChanges', servers, message }];
}

function dataSize(reports: readonly ServerReport[]): Found[] {
  const { used, limit } = dataSizeOf(reports);
  if (used <= limit * THRESHOLDS.dataShareMax) return [];
  const servers = reports.filter(({ dataBytesMax }) => dataBytesMax === limit).map(({ serverId }) => serverId);
  const message = `the data takes ${bytes(used)} of ${bytes(limit)}: writes beyond that limit are rejected`;
  return [{ name: 'ZklMemoryFillsUp', servers, message }];
}

function bootstrap(reports: readonly ServerReport[]): Found[] {
  const unsafe = reports.filter(({ diagnostics }) => diagnostics?.unsafeClusterState === 'always');
  if (unsafe.length === 0) return [];
  const servers = unsafe.map(({ serverId }) => serverId).sort((a, b) => a - b);
  const risk = 'after a loss of data directories, an empty majority would start a second cluster';
  const message = `initialClusterState is still "always" on ${named(servers)}: ${risk}`;
  return [{ name: 'ZklMayBootstrap', servers, message }];
}

/** A level that rises by itself is no problem, and a member that is away is one of its own. */
function levelBehind({ level: report }: ClusterFacts): Found[] {
  if (report === undefined) return [];
  const { level, levelMax, plan } = report;
  const members = report.members.filter(({ connected }) => connected);
  const servers = members.filter((member) => member.levelMax <= level).map(({ serverId }) => serverId);
  if (servers.length > 0 && servers.length < members.length) {
    const message = `the feature level stays at ${level}, because of the earlier release on ${named(servers)}`;
    return [{ name: 'ZklLevelBehind', servers, message }];
  }
  if (plan !== 'hold' || level >= levelMax) return [];
  return [{ name: 'ZklLevelBehind', message: `the feature level is held at ${level}, and could be ${levelMax}` }];
}

function inData(data: DataFacts): Found[] {
  const jobs = (name: ProblemName, listed: DataFacts['failedJobs'], count: number, what: string): Found[] => {
    const found = listed.map(({ path, message }): Found => ({
      name,
      paths: [path],
      message: `the scheduled job ${path} ${what}: ${message}`,
    }));
    const rest = count - listed.length;
    if (rest <= 0) return found;
    const message = `${rest} ${listed.length > 0 ? 'more ' : ''}scheduled ${rest === 1 ? `job ${what}` : `jobs ${what.replace('has', 'have')}`}`;
    return [
      ...found,
      { name, message, remedy: 'List them with `zkl schedules --check`, as a caller who may read them.' },
    ];
  };
  return [
    ...jobs('ZklJobFailed', data.failedJobs, data.failedJobCount, 'has failed'),
    ...jobs('ZklJobUnhealthy', data.unhealthyJobs, data.unhealthyJobCount, 'has a problem'),
    ...data.deadlocks.map(({ paths, sessionId }): Found => ({
      name: 'ZklDeadlock',
      paths,
      message: describeDeadlock(paths),
      values: { SESSION: `0x${sessionId.toString(16)}` },
    })),
    ...data.fullQuotas.map(fullQuota),
  ];
}

function fullQuota({ path, isBytes, used, countSoft, countHard, bytesSoft, bytesHard }: FullQuota): Found {
  const limit = (isBytes ? bytesHard : countHard) ?? used;
  const raised = 2 * Math.max(used, limit);
  // `zkl quota set` removes the limits that it is not given.
  const flags = Object.entries({
    '--count-soft': countSoft,
    '--count-hard': isBytes ? countHard : raised,
    '--bytes-soft': bytesSoft,
    '--bytes-hard': isBytes ? raised : bytesHard,
  }).filter(([, value]) => value !== undefined);
  return {
    name: 'ZklQuotaFull',
    paths: [path],
    message: `the quota of ${path} is ${used < limit ? 'nearly ' : ''}full: it has ${used} of ${limit} ${isBytes ? 'bytes' : 'znodes'}`,
    values: { LIMITS: flags.flat().join(' ') },
  };
}

function named(ids: readonly number[]): string {
  return `server${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`;
}

function located({ serverId, address }: MemberFacts): string {
  return serverId === 0 ? address : `server ${serverId} at ${address}`;
}
