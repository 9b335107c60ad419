/**
 * Derives the cluster's recent events from the changes that its members remember. A member that was
 * frozen records its stop only when it wakes up, so the time since a stop is a lower bound.
 */
import type { MemberChange, MemberOverview, Overview, RoleChange } from '@zkl/client-sdk/inspect';
import { duration } from '../format.ts';

export interface ClusterEvent {
  readonly atMs: number;
  readonly epoch: number;
  readonly title: string;
  readonly details: string;
}

/** A member stopped serving. `served` says in which role and epoch it had served. */
interface Stop extends RoleChange {
  readonly serverId: number;
  readonly served: RoleChange;
}

/** A member started serving. `stop` is when it stopped before, if it remembers that. */
interface Start {
  readonly serverId: number;
  readonly change: RoleChange;
  readonly stop: Stop | undefined;
  readonly isAfterStart: boolean;
}

/** A member that starts serving this soon after an election is regarded as part of it. */
const ELECTION_MS = 3_000;

/** All that a follower learns when its leader steps down. */
const DROPPED = 'the leader has stepped down or dropped this server';

/** Explains the most common reasons. Others are shown as the server logs them. */
const REASONS: Readonly<Record<string, string>> = {
  'the connection to the leader ended': 'the connection to the leader was lost',
  'the leader is silent': 'the leader sent no heartbeats',
  'the leader is silent, and another server looks for one': 'the leader sent no heartbeats',
  'the quorum is silent': 'the leader lost its quorum',
  'the leader stops': 'the leader shut down',
  'the leader commits nothing, and another server looks for one': 'the leader could not commit',
  'this server cannot write its log': 'the leader could not write its log',
  'this server cannot read its log': 'the leader could not read its log',
  'the links to the quorum are too slow': "the leader's connections were too slow",
  'the counter of this epoch is used up': 'the last epoch ran out of zxids',
  [DROPPED]: 'the leader dropped it or stepped down',
};

type Member = Pick<MemberOverview, 'serverId' | 'roleChanges'>;
type Remembered = Pick<Overview, 'leaderId' | 'nowMs' | 'memberChanges'> & { readonly members: readonly Member[] };

/**
 * Elections, lost quorums, member changes, and members that joined late, newest first.
 *
 * @param shown - The previous result. It supplies an election whose winner no longer reports it.
 */
export function eventsOf(overview: Remembered, shown: readonly ClusterEvent[] = []): ClusterEvent[] {
  const { members, memberChanges } = overview;
  const allStarts = members.flatMap(startsOf).sort((a, b) => a.change.atMs - b.change.atMs);
  const allStops = members.flatMap((member) => member.roleChanges.flatMap((_, at) => stopAt(member, at) ?? []));
  const events = [...Map.groupBy(allStarts, ({ change }) => change.epoch)].flatMap(([epoch, starts]) => {
    const isFirst = ({ stop }: Start): boolean => stop?.served.epoch !== epoch;
    // Only the winner knows when it was elected. Any other member may have joined much later.
    const winner = starts.find((start) => start.serverId === start.change.leaderId && isFirst(start));
    const { atMs, leaderId } = (winner ?? starts[0]!).change;
    const electors = starts.filter((start) => start.change.atMs - atMs < ELECTION_MS && isFirst(start));
    const joins = starts.filter((start) => !electors.includes(start)).map(describeJoin);
    if (electors.length === 0) return joins;
    const title = `Server ${leaderId} became the leader`;
    const first = { atMs, epoch, title, details: `Epoch ${epoch}${causeOf(electors, allStops)}` };
    const ids = electors.map(({ serverId }) => serverId).sort((a, b) => a - b);
    const joined = `${ids.length === 1 ? 'Server' : 'Servers'} ${ids.join(', ')} joined leader ${leaderId}`;
    const known = shown.find(
      (event) => event.title === title && event.epoch === epoch && Math.abs(event.atMs - atMs) < ELECTION_MS,
    );
    const stops = electors.flatMap(({ stop }) => stop ?? []);
    return [known ?? (winner ? first : { ...first, title: joined }), ...joins, ...lostQuorum(stops, atMs, 'It had')];
  });
  if (overview.leaderId === 0) {
    const stops = members.flatMap((member) => stopAt(member, member.roleChanges.length - 1) ?? []);
    events.push(...lostQuorum(stops, overview.nowMs, 'It has had'));
  }
  events.push(...memberChanges.map(describeChange));
  // The members' clocks may differ, but epochs are ordered.
  return events.sort((a, b) => b.epoch - a.epoch || b.atMs - a.atMs);
}

/**
 * An election takes less time, so a longer one means that too few voters could take part. The event
 * names its witness, because members that have restarted since may have had a quorum without it.
 */
function lostQuorum(stops: readonly Stop[], untilMs: number, subject: string): ClusterEvent[] {
  const last = stops.toSorted((a, b) => a.atMs - b.atMs).at(-1);
  // Frozen followers notice only much later that their leader has stepped down.
  const stop = stops.find(({ served }) => served.role === 'leading' && served.epoch === last?.served.epoch) ?? last;
  if (stop === undefined || untilMs - stop.atMs < ELECTION_MS) return [];
  const details = `${subject} no leader for at least ${duration(untilMs - stop.atMs)}`;
  return [{ atMs: stop.atMs, epoch: stop.epoch, title: `Server ${stop.serverId} lost the quorum`, details }];
}

function describeJoin({ serverId, change: { atMs, epoch }, stop, isAfterStart }: Start): ClusterEvent {
  if (stop === undefined)
    return { atMs, epoch, title: `Server ${serverId} joined`, details: isAfterStart ? 'after it was started' : '' };
  // Another server may be the leader by now.
  const reason = explain(stop.reason).replace(/\bthe leader\b/, `server ${stop.served.leaderId}`);
  const absence = atMs - stop.atMs < ELECTION_MS ? '' : `. It was away for at least ${duration(atMs - stop.atMs)}`;
  return { atMs, epoch, title: `Server ${serverId} rejoined`, details: `after ${reason}${absence}` };
}

function describeChange({ atMs, epoch, serverId, role, added }: MemberChange): ClusterEvent {
  const asRole = role === 'voter' ? 'a voter' : 'an observer';
  const what = role === undefined ? 'was removed' : added ? `was added as ${asRole}` : `became ${asRole}`;
  return { atMs, epoch, title: `Server ${serverId} ${what}`, details: 'A change of the members' };
}

function stopAt({ serverId, roleChanges }: Member, at: number): Stop | undefined {
  const [served, change] = [roleChanges[at - 1], roleChanges[at]];
  return served?.serving && change?.serving === false ? { ...change, serverId, served } : undefined;
}

function startsOf(member: Member): Start[] {
  const { serverId, roleChanges } = member;
  return roleChanges.flatMap((change, at) => {
    const isAfterStart = roleChanges[at - 1]?.reason === 'starting';
    return change.serving ? { serverId, change, stop: stopAt(member, at - 1), isAfterStart } : [];
  });
}

/** Why an election was needed, in the view of its winner if possible. Empty after a start. */
function causeOf(electors: readonly Start[], allStops: readonly Stop[]): string {
  // A member that had dropped out earlier did so for a reason of its own.
  const lastMs = Math.max(...electors.map(({ stop }) => stop?.atMs ?? 0));
  const witnesses = electors.filter(({ stop }) => stop !== undefined && lastMs - stop.atMs < ELECTION_MS);
  const { stop } = witnesses.find((start) => start.serverId === start.change.leaderId) ?? witnesses[0] ?? {};
  if (stop === undefined) return '';
  const ofLeader = allStops.find(({ served }) => served.role === 'leading' && served.epoch === stop.served.epoch);
  const reason = stop.reason === DROPPED ? (ofLeader?.reason ?? 'the leader stepped down') : stop.reason;
  return `, after ${explain(reason)}`;
}

const explain = (reason: string): string => REASONS[reason] ?? reason;
