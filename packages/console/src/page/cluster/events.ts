/** Derives the cluster's recent events from the changes that its members remember. */
import type { MemberChange, MemberOverview, Overview, RoleChange } from '@zkl/client-sdk/inspect';
import { count, duration } from '../format.js';

export interface ClusterEvent {
  readonly atMs: number;
  readonly epoch: number;
  readonly title: string;
  readonly details: string;
}

/** A member started serving. `stop` is when it stopped before; undefined after a start. */
interface Start {
  readonly serverId: number;
  readonly change: RoleChange;
  readonly stop: RoleChange | undefined;
}

/** A member that starts serving this soon after an election is regarded as part of it. */
const ELECTION_MS = 3_000;

/** Explains the most common reasons. Others are shown as the server logs them. */
const REASONS: Readonly<Record<string, string>> = {
  'the connection to the leader ended': 'the connection to the leader was lost',
  'the leader is silent': 'the leader sent no heartbeats',
  'the leader is silent, and another server looks for one': 'the leader sent no heartbeats',
  'the quorum is silent': 'the leader lost its quorum',
  'the leader stops': 'the leader shut down',
};

type Remembered = Pick<Overview, 'leaderId' | 'nowMs' | 'memberChanges'> & {
  readonly members: readonly Pick<MemberOverview, 'serverId' | 'roleChanges'>[];
};

/** Elections, lost quorums, member changes, and members that joined late, newest first. */
export function eventsOf(overview: Remembered): ClusterEvent[] {
  const { members, memberChanges } = overview;
  const startsByEpoch = new Map<number, Start[]>();
  for (const start of members.flatMap(startsOf).sort((a, b) => a.change.atMs - b.change.atMs)) {
    startsByEpoch.set(start.change.epoch, [...(startsByEpoch.get(start.change.epoch) ?? []), start]);
  }
  const events = [...startsByEpoch].flatMap(([epoch, starts]) => {
    const { atMs, leaderId } = starts[0]!.change;
    const isLate = ({ change }: Start): boolean => change.atMs - atMs >= ELECTION_MS;
    const interrupted = starts.find((start) => !isLate(start) && start.stop !== undefined);
    const details = interrupted === undefined ? `Epoch ${epoch}` : `Epoch ${epoch}, ${explain(interrupted)}`;
    const joins = starts.filter(isLate).map((start) => ({
      atMs: start.change.atMs,
      epoch,
      title: `Server ${start.serverId} ${start.stop === undefined ? 'joined' : 'rejoined'}`,
      details: start.stop === undefined ? 'after it was started' : explain(start),
    }));
    const stops = starts.flatMap((start) => (isLate(start) ? [] : (start.stop ?? [])));
    return [
      { atMs, epoch, title: `Server ${leaderId} became the leader`, details },
      ...joins,
      ...lostQuorum(stops, atMs, 'for'),
    ];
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

function startsOf({ serverId, roleChanges }: Pick<MemberOverview, 'serverId' | 'roleChanges'>): Start[] {
  const starts: Start[] = [];
  let stop: RoleChange | undefined;
  for (const change of roleChanges) {
    if (change.serving) starts.push({ serverId, change, stop });
    // Of several failed attempts in a row, the first says why the member stopped serving.
    stop = change.serving ? undefined : starts.length > 0 ? (stop ?? change) : undefined;
  }
  return starts;
}

function explain({ change, stop }: Start): string {
  const ms = Math.max(0, Math.round(change.atMs - stop!.atMs));
  const reason = REASONS[stop!.reason] ?? stop!.reason;
  return `${ms < 10_000 ? `${count(ms)} ms` : duration(ms)} after ${reason || 'a leadership transfer'}`;
}
