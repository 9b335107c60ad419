import { reachesQuorum } from './recorded-frame.ts';
import type { Run } from './run.ts';

/** Correct servers replace a frozen leader within this time. */
export const STALL_UNITS = 3_000;

/** Whether a connected majority has long committed nothing, although the user left it alone. */
export function isStalled({ record, setup }: Run, at: number): boolean {
  const since = at - STALL_UNITS;
  if (since < 0 || setup.actions.some((action) => action.at > since && action.at <= at)) return false;
  const frame = record.frameAt(at);
  const hasMajority = frame.servers.some((view) => reachesQuorum(frame, view));
  return hasMajority && frame.committed.length === record.frameAt(since).committed.length;
}
