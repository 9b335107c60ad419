/** The recording of a run. It is immutable, so going back in time is only a lookup. */
import { compareZxid, Quorums, ZXID_ZERO, type ServerId } from '@zkl/consensus';
import { isServingLeader } from '@zkl/simulator/core';
import type { ServerView } from './server-view.ts';
import type { Write } from './linked-log-blocks.ts';

/** The state of the cluster from `at` until the next frame. */
export interface Frame {
  readonly at: number;
  readonly servers: readonly ServerView[];
  /** The directed connections that drop all messages, keyed by `linkKey`. */
  readonly cuts: ReadonlySet<string>;
  /** Writes that a leader has acknowledged to a client. */
  readonly committed: readonly Write[];
  /** Acknowledged writes that a later leader does not have. */
  readonly lost: readonly Write[];
  /** The planted bugs that are on, joined by `+`. */
  readonly bugs: string;
}

/** A pseudo server id for the clients, as the sender or receiver of a message. */
export const CLIENTS = 0;

/** A message in flight, from `at` until `endsAt`. */
export interface Flight {
  readonly at: number;
  readonly endsAt: number;
  readonly from: ServerId;
  readonly to: ServerId;
  /** Whether the message stops at a cut in its connection. */
  readonly isBlocked: boolean;
  readonly shape: 'write' | 'tick' | 'vote' | 'talk' | 'beat';
  readonly label: string;
  /** The epoch that determines the message's colour; 0 for none. */
  readonly epoch: number;
}

export const EMPTY_FRAME: Frame = { at: 0, servers: [], cuts: new Set(), committed: [], lost: [], bugs: '' };

/** How many items lie at or before `at`. They are sorted by time. */
export function countUntil(items: readonly { readonly at: number }[], at: number): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (items[middle]!.at <= at) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function linkKey(from: ServerId, to: ServerId): string {
  return `${from}>${to}`;
}

/** Each pair of servers once. */
export function linesOf({ servers }: Frame): (readonly [ServerId, ServerId])[] {
  return servers.flatMap(({ id }) => servers.slice(id).map((other) => [id, other.id] as const));
}

/** Whether a line is cut, in one direction or both. */
export function isCut({ cuts }: Frame, a: ServerId, b: ServerId): boolean {
  return cuts.has(linkKey(a, b)) || cuts.has(linkKey(b, a));
}

export function isCutOff(frame: Frame, id: ServerId): boolean {
  return frame.cuts.size > 0 && frame.servers.every((other) => other.id === id || isCut(frame, id, other.id));
}

/** The quorums of the server with the latest write. Before any server has started, all vote. */
function quorumsOf({ servers }: Frame): Quorums {
  const [latest] = servers
    .filter(({ quorums }) => quorums !== undefined && quorums.sets.length > 0)
    .sort((a, b) => compareZxid(b.last?.zxid ?? ZXID_ZERO, a.last?.zxid ?? ZXID_ZERO));
  return latest?.quorums ?? Quorums.ofVoters(servers.map(({ id }) => id));
}

/** The voters or, during a membership change, the new voters. */
export function votersOf(frame: Frame): readonly ServerId[] {
  return quorumsOf(frame).voters;
}

/** The size of a majority of `votersOf`. */
export function quorumOf(frame: Frame): number {
  return Math.floor(votersOf(frame).length / 2) + 1;
}

/** All servers that believe they are the leader, newest epoch first. */
export function leadersOf({ servers }: Frame): ServerView[] {
  return servers.filter(isServingLeader).sort((a, b) => b.epoch - a.epoch);
}

/** Whether a server runs, and can talk to enough others to make a majority. */
export function reachesQuorum(frame: Frame, { id, state }: ServerView): boolean {
  const reached = frame.servers.filter((other) => other.state === 'up' && !isCut(frame, id, other.id));
  return state === 'up' && quorumsOf(frame).isQuorum((voter) => reached.some((other) => other.id === voter));
}
