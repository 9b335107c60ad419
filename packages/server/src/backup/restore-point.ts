import { compareZxid, endOf, formatZxid, type Block, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';

/** The last write to restore, identified by its zxid or by a time in milliseconds since 1970. */
export type Until = { readonly zxid: Zxid } | { readonly timeMs: number };

/** The zxid of a write, and its time in milliseconds since 1970. */
export interface Moment {
  readonly zxid: Zxid;
  readonly timeMs: number;
}

/** The last write of a state, with the time that the leader's clock had. */
export function momentOf({ appliedZxid, lastWriteMs }: ZnodeStateMachine): Moment {
  return { zxid: appliedZxid, timeMs: lastWriteMs };
}

export function formatMoment({ zxid, timeMs }: Moment): string {
  return `${formatZxid(zxid)} (${new Date(timeMs).toISOString()})`;
}

/** Whether a write comes after `until`. Nothing comes after an undefined one. */
export function isAfter({ zxid, timeMs }: Moment, until: Until | undefined): boolean {
  if (until === undefined) return false;
  return 'zxid' in until ? compareZxid(zxid, until.zxid) > 0 : timeMs > until.timeMs;
}

/** `zkl undo` prints such a zxid for the state before the first write of an epoch. */
export function isEpochStart({ counter }: Zxid): boolean {
  return counter === 0;
}

/** Returns how many writes of a block are at or before `last`. Zero or negative means none. */
export function writesWanted(block: Block, last: Zxid | undefined): number {
  if (last === undefined || compareZxid(endOf(block), last) <= 0) return block.count;
  return last.epoch === block.epoch ? last.counter - block.firstCounter + 1 : 0;
}
