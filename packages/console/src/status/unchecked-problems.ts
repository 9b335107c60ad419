import { REQUEST_FAILED } from '@zkl/client-sdk/internal/facts';
import { PROBLEMS, type ProblemName } from './problem-catalog.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import { isLeaderUnknown } from './quorum.ts';

/** Problems that the facts could not show, wholly or on some servers. */
export interface NotChecked {
  readonly names: readonly ProblemName[];
  readonly reason: string;
  /** True if a request has failed or timed out, so that the check is incomplete. */
  readonly failed?: boolean;
}

const OF_STATUS: readonly ProblemName[] = [
  'ZklStateDiverged',
  'ZklWritesRefused',
  'ZklClockSkew',
  'ZklCertificateEnds',
  'ZklReloadFailed',
  'ZklOpenToEverybody',
  'ZklPoliciesDiffer',
];
const OF_DIAGNOSTICS: readonly ProblemName[] = [
  'ZklDiskHangs',
  'ZklDiskFillsUp',
  'ZklFollowerLags',
  'ZklMayBootstrap',
  'ZklClientLimited',
  'ZklInodesRunOut',
  'ZklOverloaded',
  'ZklDataDirectoryLost',
];
const OF_JOBS: readonly ProblemName[] = ['ZklJobFailed', 'ZklJobUnhealthy'];

/**
 * What `findProblems` cannot tell from these facts, so that its silence is not taken for health.
 */
export function notCheckedOf(facts: ClusterFacts): NotChecked[] {
  const { members, reports, level, data, separateClusters } = facts;
  const all = Object.keys(PROBLEMS) as ProblemName[];
  if (separateClusters !== undefined)
    return [{ names: all.filter((name) => name !== 'ZklSeparateClusters'), reason: 'there is more than one cluster' }];
  if (isLeaderUnknown(facts)) {
    const names = all.filter((name) => name !== 'ZklClientLimited');
    return [{ names, reason: 'a majority of the servers refuses the connection', failed: true }];
  }
  if (members.every(({ status }) => status === undefined))
    return [{ names: all.filter((name) => name !== 'ZklNoLeader'), reason: 'no server responds' }];
  const gaps: NotChecked[] = [];
  const addServers = (names: readonly ProblemName[], what: string, ids: readonly (number | string)[]): void => {
    if (ids.length > 0) gaps.push({ names, reason: `${what} server${ids.length === 1 ? '' : 's'} ${ids.join(', ')}` });
  };
  const idsOf = (test: (member: (typeof members)[number]) => boolean): (number | string)[] =>
    members.filter(test).map(({ serverId, address }) => serverId || address);
  const reportOf = (id: number): ClusterFacts['reports'][number] | undefined =>
    reports.find(({ serverId }) => serverId === id);
  addServers(
    [...OF_STATUS, ...OF_DIAGNOSTICS, 'ZklLeaderChanges', 'ZklVotersDisconnected'],
    'no status from',
    idsOf(({ status }) => status === undefined),
  );
  addServers(
    [...OF_DIAGNOSTICS, 'ZklMemoryFillsUp', 'ZklLeaderChanges', 'ZklCertificateEnds', 'ZklVotersDisconnected'],
    'no report in time from',
    idsOf(({ serverId, status }) => status !== undefined && reportOf(serverId) === undefined),
  );
  addServers(
    ['ZklDataDirectoryLost'],
    'a slow disk on',
    idsOf(
      ({ serverId }) =>
        reportOf(serverId) !== undefined && reportOf(serverId)?.diagnostics?.directoryFault === undefined,
    ),
  );
  addServers(
    ['ZklDiskFillsUp', 'ZklInodesRunOut'],
    'the disk was not measured on',
    idsOf(({ serverId }) => reportOf(serverId)?.diagnostics?.diskSizeBytes === 0),
  );
  if (reports.length === 0)
    gaps.push({ names: OF_DIAGNOSTICS, reason: 'the request for the overview has failed', failed: true });
  if (level === undefined) gaps.push({ names: ['ZklLevelBehind'], reason: 'no server reported the feature level' });
  return [...gaps, ...gapsInData(data)];
}

function gapsInData(data: ClusterFacts['data']): NotChecked[] {
  if (typeof data === 'string') {
    const failed = data.startsWith(REQUEST_FAILED);
    return [{ names: ['ZklQuotaFull', 'ZklDeadlock', ...OF_JOBS], reason: data, ...(failed && { failed }) }];
  }
  const gaps: NotChecked[] = [];
  if (!data.jobsChecked)
    gaps.push({ names: OF_JOBS, reason: 'the server has not finished its scan of the jobs', failed: true });
  if (!data.locksChecked)
    gaps.push({ names: ['ZklDeadlock'], reason: 'the scan of the locks has not finished, or there are too many' });
  if (data.isPartial)
    gaps.push({ names: ['ZklQuotaFull', 'ZklDeadlock'], reason: 'this caller may not read all paths' });
  return gaps;
}
