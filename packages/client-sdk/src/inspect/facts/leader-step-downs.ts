import { Role } from '@zkl/protocol/lean';
import type { RoleChange } from '@zkl/protocol/lean-inspect';
import { THRESHOLDS } from './thresholds.ts';

const PLANNED = ['stopping', 'the counter of this epoch is used up'];

/**
 * The reasons for which a server has recently stepped down against its will. A server forgets its
 * role changes when it exits, so no restart counts, however it was stopped. Nor does a transfer of
 * the leadership, after which the server follows without an election.
 */
export function lostLeadershipsOf(changes: readonly Omit<RoleChange, '$typeName'>[], nowMs: number): string[] {
  return changes
    .filter(
      ({ role }, at) => role === Role.LOOKING && changes[at - 1]?.role === Role.LEADING && changes[at - 1]?.serving,
    )
    .filter(({ atMs, reason }) => nowMs - atMs < THRESHOLDS.leaderChangesWindowMs && !PLANNED.includes(reason))
    .map(({ reason }) => reason);
}
