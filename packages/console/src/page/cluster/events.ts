/** Derives the cluster's recent events from the changes that its members remember. */
import type { MemberChange, MemberOverview, Overview, RoleChange } from '@zkl/client-sdk/inspect';
import { count, duration } from '../format.js';

export interface ClusterEvent {
  readonly atMs: number;
  readonly epoch: number;
  readonly title: string;
  readonly details: string;
}

/** A member stopped serving. `served` says in which role and epoch it had served. */
interface Stop extends RoleChange {
  readonly served: RoleChange;
}

/** A member started serving. `stop` is when it stopped before; undefined after a start. */
interface Start {
  readonly serverId: number;
  readonly change: RoleChange;
  readonly stop: Stop | undefined;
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

type Remembered = Pick<Overview, 'leaderId' | 'nowMs' | 'memberChanges'> & {
  readonly members: readonly Pick<MemberOverview, 'serverId' | 'roleChanges'>[];
};

/**
 * Elections, lost quorums, member changes, and members that joined late, newest first.
 *
 * @param shown - The previous result. Its elections are kept as they are, because each member has
 *   its own times for one, and a member that stops no longer reports them.
 */
export function eventsOf(overview: Remembered, shown: readonly ClusterEvent[] = []): ClusterEvent[] {
  const { members, memberChanges } = overview;
  const startsByEpoch = new Map<number, Start[]>();
  for (const start of members.flatMap(startsOf).sort((a, b) => a.change.atMs - b.change.atMs)) {
    startsByEpoch.set(start.change.epoch, [...(startsByEpoch.get(start.change.epoch) ?? []), start]);
  }
  const allStops = members.flatMap(({ roleChanges }) => roleChanges.flatMap((_, at) => stopAt(roleChanges, at) ?? []));
  const events = [...startsByEpoch].flatMap(([epoch, starts]) => {
    const { atMs, leaderId } = starts[0]!.change;
    const isLate = ({ change, stop }: Start): boolean =>
      change.atMs - atMs >= ELECTION_MS || stop?.served.epoch === epoch;
    const electors = starts.filter((start) => !isLate(start));
    const title = `Server ${leaderId} became the leader`;
    const election = shown.find(
      (event) => event.title === title && event.epoch === epoch && Math.abs(event.atMs - atMs) < ELECTION_MS,
    ) ?? { atMs, epoch, title, details: `Epoch ${epoch}${causeOf(electors, allStops)}` };
    const joins = starts.filter(isLate).map(({ serverId, change, stop }) => ({
      atMs: change.atMs,
      epoch,
      title: `Server ${serverId} ${stop === undefined ? 'joined' : 'rejoined'}`,
      details: stop === undefined ? 'after it was started' : explain(change.atMs - stop.atMs, stop.reason),
    }));
    const stops = electors.flatMap(({ stop }) => stop ?? []);
    return [election, ...joins, ...lostQuorum(stops, atMs, 'for')];
  });
  if (overview.leaderId === 0) {
    const stops = members.flatMap(({ roleChanges }) =>
      roleChanges.length > 1 && !roleChanges.at(-1)!.serving ? roleChanges.at(-1)! : [],
    );
    events.push(...lostQuorum(stops, overview.nowMs, 'so far for'));
  }
  events.push(...memberChanges.map(describeChange));
  // The members' clocks may differ, but epochs are ordered.
  return events.sort((a, b) => b.epoch - a.epoch || b.atMs - a.atMs);
}

/** An election takes less time, so a longer one means that too few voters could take part. */
function lostQuorum(stops: readonly RoleChange[], untilMs: number, preposition: string): ClusterEvent[] {
  const last = stops.toSorted((a, b) => a.atMs - b.atMs).at(-1);
  if (last === undefined || untilMs - last.atMs < ELECTION_MS) return [];
  const details = `No leader and no writes, ${preposition} ${duration(untilMs - last.atMs)}`;
  return [{ atMs: last.atMs, epoch: last.epoch, title: 'The quorum was lost', details }];
}

function describeChange({ atMs, epoch, serverId, role, added }: MemberChange): ClusterEvent {
  const asRole = role === 'voter' ? 'a voter' : 'an observer';
  const what = role === undefined ? 'was removed' : added ? `was added as ${asRole}` : `became ${asRole}`;
  return { atMs, epoch, title: `Server ${serverId} ${what}`, details: 'A change of the members' };
}

function stopAt(changes: readonly RoleChange[], at: number): Stop | undefined {
  const [served, change] = [changes[at - 1], changes[at]];
  return served?.serving && change?.serving === false ? { ...change, served } : undefined;
}

function startsOf({ serverId, roleChanges }: Pick<MemberOverview, 'serverId' | 'roleChanges'>): Start[] {
  return roleChanges.flatMap((change, at) =>
    change.serving ? { serverId, change, stop: stopAt(roleChanges, at - 1) } : [],
  );
}

/** Why an election was needed, in the view of its winner if possible. Empty after a start. */
function causeOf(electors: readonly Start[], allStops: readonly Stop[]): string {
  // A member that had dropped out earlier did so for a reason of its own.
  const lastMs = Math.max(...electors.map(({ stop }) => stop?.atMs ?? 0));
  const witnesses = electors.filter(({ stop }) => stop !== undefined && lastMs - stop.atMs < ELECTION_MS);
  const { change, stop } = witnesses.find((start) => start.serverId === start.change.leaderId) ?? witnesses[0] ?? {};
  if (change === undefined || stop === undefined) return '';
  const ofLeader = allStops.find(({ served }) => served.role === 'leading' && served.epoch === stop.served.epoch);
  const reason = stop.reason === DROPPED ? (ofLeader?.reason ?? 'the leader stepped down') : stop.reason;
  return `, ${explain(change.atMs - stop.atMs, reason)}`;
}

function explain(pauseMs: number, reason: string): string {
  const ms = Math.max(0, Math.round(pauseMs));
  return `${ms < 10_000 ? `${count(ms)} ms` : duration(ms)} after ${REASONS[reason] ?? reason}`;
}
