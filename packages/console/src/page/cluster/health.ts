import type { Note, Overview } from '@zkl/client-sdk/inspect';
import type { Problem } from '../../status/find-problems.ts';
import { toleratedFailuresOf } from '../../status/election-failure-tolerance.ts';
import { isServing, majorityOf, memberStateOf, spareVotersOf, type MemberState } from '../../status/quorum.ts';
import { duration, plural } from '../format.ts';
import { votersOf } from './member-summary.ts';

export interface Health {
  readonly tone: 'good' | 'warn' | 'bad';
  /** For the header of every page. */
  readonly short: string;
  readonly title: string;
  readonly details: string;
}

export function summarizeHealth(overview: Overview): Health {
  const { members, leaderId } = overview;
  if (members.every(({ serverId }) => serverId !== overview.serverId)) {
    const details = `Open the console of a member: ${members.map(({ serverId }) => `server ${serverId}`).join(', ')}.`;
    return { tone: 'warn', short: 'not a member', title: `Server ${overview.serverId} is not a member.`, details };
  }
  if (leaderId === 0) {
    const voters = votersOf(overview);
    const reachable = voters.filter(({ absence }) => absence !== 'unreachable').length;
    const needed = `A quorum needs ${majorityOf(voters.length)} of ${plural(voters.length, 'voter')}`;
    const details = `${needed}, and server ${overview.serverId} can reach ${reachable}, including itself.`;
    return { tone: 'bad', short: 'no leader', title: 'There is no leader.', details };
  }
  const idsIn = (...states: readonly MemberState[]): number[] =>
    members.filter((member) => states.includes(memberStateOf(member, leaderId))).map(({ serverId }) => serverId);
  const serving = members.filter((member) => isServing(memberStateOf(member, leaderId))).length;
  const isComplete = serving === members.length;
  const tolerated = toleratedFailuresOf(overview);
  const isLimitedByLinks = tolerated < spareVotersOf(overview);
  const details = [
    sentence(idsIn('unreachable', 'no response'), 'unreachable'),
    sentence(idsIn('syncing', 'looking'), 'not synchronized'),
    sentence(idsIn('joining'), 'joining'),
    isLimitedByLinks ? 'Some voters cannot reach each other.' : '',
    tolerated === 0
      ? `If ${votersOf(overview).length === 1 ? 'the leader' : 'one more voter'} fails, all writes ${isLimitedByLinks ? 'may ' : ''}stop.`
      : `The cluster tolerates ${tolerated}${isComplete ? '' : ' more'} failure${tolerated === 1 ? '' : 's'}.`,
  ];
  const short = `${serving} of ${members.length} up`;
  const up = isComplete ? `All ${serving} servers are up.` : `${serving} of ${members.length} servers are up.`;
  const hasAlarm = overview.digests?.equal === false || overview.notes.some(([, severity]) => severity === 'bad');
  return {
    tone: isComplete && !hasAlarm && !isLimitedByLinks ? 'good' : 'warn',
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

/** What an operator should know, although it is none of these problems. The most severe first. */
export function notesOf(overview: Overview, problems: readonly Pick<Problem, 'message'>[]): Note[] {
  const { level } = overview;
  const notes = overview.notes.filter(
    ([text, severity]) => severity !== 'good' && problems.every(({ message }) => message !== text),
  );
  if (overview.changing) notes.push(['a membership change is in progress', 'warn']);
  if (level.risesInMs !== undefined)
    notes.push([`the feature level rises to ${level.levelMax} in ${duration(level.risesInMs)}`, 'plain']);
  const rank = ([, severity]: Note): number => ['bad', 'warn', 'plain'].indexOf(severity);
  return notes.sort((a, b) => rank(a) - rank(b));
}
