/** What the page shows of one server at one moment. */
import {
  endOf,
  type Block,
  type ConsensusCore,
  type Quorums,
  type Role,
  type ServerId,
  type Zxid,
} from '@zkl/consensus';
import { commonLength, writesAfter, type Write, type Writes } from './linked-log-blocks.ts';

/** The candidate in the vote of a server that neither stands nor supports another. */
export const NOBODY = 0;

export interface ServerView {
  readonly id: ServerId;
  readonly state: 'up' | 'frozen' | 'dead';
  readonly role: Role;
  readonly serving: boolean;
  readonly epoch: number;
  readonly leader: ServerId | undefined;
  /** The candidate for which a looking server votes. */
  readonly vote: ServerId | undefined;
  /** Who votes according to this server's log. A dead server keeps what it last used. */
  readonly quorums: Quorums | undefined;
  readonly lookingBecause: string;
  /** Ticks until a follower gives up on its leader. */
  readonly patienceTicks: number | undefined;
  readonly last: Write | undefined;
  /** Log positions: memory holds the writes after this one. The next two are inclusive ends. */
  readonly memoryAfter: number;
  readonly diskUpTo: number;
  readonly committedUpTo: number;
  /** The log positions that a faulty disk has skipped. */
  readonly holes: readonly number[];
}

/** A server of the simulator, or of a story. */
export interface Observed {
  readonly id: ServerId;
  readonly core: ConsensusCore | undefined;
  readonly paused: boolean;
  readonly disk: { readonly blocks: readonly Block[]; readonly first: Zxid; readonly last: Zxid };
}

export interface Cell {
  readonly write: Write;
  readonly state: 'received' | 'disk' | 'kept';
}

const NO_HOLES: readonly number[] = [];

export function stateOf({ core, paused }: Observed): ServerView['state'] {
  if (core === undefined) return 'dead';
  return paused ? 'frozen' : 'up';
}

/** Captures a server's state. Returns `before` itself if nothing has changed. */
export function viewOf(server: Observed, writes: Writes, before?: ServerView): ServerView {
  const { id, core, disk } = server;
  const { role = 'looking', serving = false, epoch = 0, leader } = core?.status ?? {};
  const last = writes.at(core?.last ?? disk.last);
  const view: ServerView = {
    id,
    state: stateOf(server),
    role,
    serving,
    epoch,
    leader,
    vote: core?.vote?.leader,
    quorums: core?.quorums ?? before?.quorums,
    lookingBecause: core?.lookingBecause ?? '',
    patienceTicks: serving ? core?.patienceTicks : undefined,
    last,
    memoryAfter: writes.placeOf(core?.memoryStart ?? disk.last),
    diskUpTo: commonLength(last, writes.at(disk.last)),
    committedUpTo:
      core === undefined
        ? Math.min(before?.committedUpTo ?? 0, commonLength(last, before?.last))
        : writes.placeOf(core.committed),
    holes: holesOf(disk, writes),
  };
  if (before === undefined) return view;
  let key: keyof ServerView;
  for (key in view) if (view[key] !== before[key]) return view;
  return before;
}

function holesOf({ blocks, first }: Observed['disk'], writes: Writes): readonly number[] {
  const newest = blocks.at(-1);
  let next = writes.placeOf(first) + 1;
  if (newest === undefined || writes.placeOf(endOf(newest)) < next + blocks.length) return NO_HOLES;
  const holes: number[] = [];
  for (const block of blocks) {
    const place = writes.placeOf(endOf(block));
    while (next < place) holes.push(next++);
    next = place + 1;
  }
  return holes;
}

/** The writes that a server has after a log position, oldest first. */
export function cellsOf(view: ServerView, after = 0): Cell[] {
  return writesAfter(view.last, after).flatMap((write): Cell[] => {
    const { place } = write;
    const isOnDisk = place <= view.diskUpTo && !view.holes.includes(place);
    if (isOnDisk) return [{ write, state: place <= view.committedUpTo ? 'kept' : 'disk' }];
    return place > view.memoryAfter ? [{ write, state: 'received' }] : [];
  });
}
