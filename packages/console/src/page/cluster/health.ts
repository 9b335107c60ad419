import type { Note, Overview } from '@zkl/client-sdk/inspect';
import { bytes, duration, plural } from '../format.js';
import { isServing, quorumOf, spareVotersOf, stateOf, votersOf } from './members.js';

export interface Health {
  readonly tone: 'good' | 'warn' | 'bad';
  /** For the header of every page. */
  readonly short: string;
  readonly title: string;
  readonly details: string;
}

/** The share of the data size limit above which the page warns. */
const DATA_WARNING_SHARE = 0.8;

export function summarizeHealth(overview: Overview): Health {
  const { members, leaderId } = overview;
  if (leaderId === 0) {
    const voters = votersOf(overview);
    const reachable = voters.filter(({ absence }) => absence !== 'unreachable').length;
    const needed = `A quorum needs ${quorumOf(overview)} of ${plural(voters.length, 'voter')}`;
    const details = `${needed}, and server ${overview.serverId} can reach ${reachable}, including itself.`;
    return { tone: 'bad', short: 'no leader', title: 'There is no leader.', details };
  }
  const idsOf = (test: (state: ReturnType<typeof stateOf>) => boolean): number[] =>
    members.filter((member) => test(stateOf(member, leaderId))).map(({ serverId }) => serverId);
  const serving = idsOf(isServing).length;
  const isComplete = serving === members.length;
  const tolerated = Math.max(0, spareVotersOf(overview));
  const details = [
    sentence(
      idsOf((state) => state === 'unreachable' || state === 'no response'),
      'unreachable',
    ),
    sentence(
      idsOf((state) => state === 'syncing' || state === 'looking'),
      'not synchronized',
    ),
    sentence(
      idsOf((state) => state === 'joining'),
      'joining',
    ),
    tolerated === 0
      ? `If ${votersOf(overview).length === 1 ? 'the leader' : 'one more voter'} fails, all writes stop.`
      : `The cluster tolerates ${tolerated}${isComplete ? '' : ' more'} failure${tolerated === 1 ? '' : 's'}.`,
  ];
  const short = `${serving} of ${members.length} up`;
  const up = isComplete ? `All ${serving} servers are up.` : `${serving} of ${members.length} servers are up.`;
  const hasAlarm = overview.digests?.equal === false || overview.notes.some(([, severity]) => severity === 'bad');
  return {
    tone: isComplete && !hasAlarm ? 'good' : 'warn',
    short,
    title: members.length === 1 ? 'The only server is up.' : `${up} Server ${leaderId} is the leader.`,
    details: details.filter((text) => text !== '').join(' '),
  };
}

function sentence(ids: readonly number[], predicate: string): string {
  if (ids.length === 0) return '';
  const list = new Intl.ListFormat('en').format(ids.map(String));
  return ids.length === 1 ? `Server ${list} is ${predicate}.` : `Servers ${list} are ${predicate}.`;
}

/** The size of the data, and its limit: the leader enforces the lowest limit of all servers. */
export function dataSizeOf({ members }: Overview): { readonly used: number; readonly limit: number } {
  const statuses = members.flatMap(({ status }) => status ?? []);
  return {
    used: Math.max(0, ...statuses.map(({ dataBytes }) => dataBytes)),
    limit: Math.min(...statuses.map(({ dataBytesMax }) => dataBytesMax)),
  };
}

/** What needs an operator's attention, the most severe first. */
export function warningsOf(overview: Overview): Note[] {
  const { level, digests } = overview;
  const notes = overview.notes.filter(([, severity]) => severity !== 'good');
  if (digests?.equal === false) notes.push(['the replicas differ: run zkl status to compare their digests', 'bad']);
  const { used, limit } = dataSizeOf(overview);
  if (used > limit * DATA_WARNING_SHARE)
    notes.push([`the data takes ${bytes(used)} of ${bytes(limit)}: writes beyond that limit are rejected`, 'warn']);
  if (overview.changing) notes.push(['a membership change is in progress', 'warn']);
  const unsafe = overview.members.filter(({ mayBootstrap }) => mayBootstrap).map(({ serverId }) => serverId);
  const away = overview.members.filter(({ absence }) => absence === 'unreachable').map(({ serverId }) => serverId);
  if (overview.leaderId === 0 && away.length > 0) {
    const lost = 'if too many are lost for good, run zkl-server restore on the data directory of a surviving server';
    notes.push([
      `start server ${away.join(', ')} again, or repair the network to ${away.length === 1 ? 'it' : 'them'}; ${lost}`,
      'bad',
    ]);
  }
  // While a member is away, a restart could cost the quorum.
  if (unsafe.length > 0 && overview.leaderId !== 0 && away.length === 0) {
    const risk = 'without that, it may bootstrap a second cluster if it loses its data directory';
    notes.push([`restart server ${unsafe.join(', ')} with --initial-cluster-state existing: ${risk}`, 'warn']);
  }
  if (level.risesInMs !== undefined)
    notes.push([`the feature level rises to ${level.levelMax} in ${duration(level.risesInMs)}`, 'plain']);
  else if (level.plan === 'hold' && level.levelMax > level.level)
    notes.push([`the feature level is held at ${level.level}, and could be ${level.levelMax}`, 'plain']);
  const rank = ([, severity]: Note): number => ['bad', 'warn', 'plain'].indexOf(severity);
  return notes.sort((a, b) => rank(a) - rank(b));
}
