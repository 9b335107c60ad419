import { UNITS_PER_MS, type Machine } from '@zkl/testing/virtual-time';
import type { CommittedLog } from '../shared/committed-log.ts';
import type { WorldServer } from './server.ts';

const POLL_MS = 20;

/**
 * Plants bugs in the leader's session tracking, by expiring sessions through the operator's API.
 *
 * - `session-timeout-never-renewed`: a session expires although its client sends heartbeats.
 * - `new-leader-grants-no-timeout`: a new leader expires sessions instead of restarting their
 *   timeouts.
 */
export function plantInLeader(
  bugs: ReadonlySet<string>,
  machine: Machine,
  servers: readonly WorldServer[],
  committed: CommittedLog,
): void {
  const neverRenews = bugs.has('session-timeout-never-renewed');
  const grantsNothing = bugs.has('new-leader-grants-no-timeout');
  if (!neverRenews && !grantsNothing) return;
  const openedAt = new Map<number, number>();
  let epoch = 0;
  const look = (): void => {
    const leader = servers.find(({ isLeading }) => isLeading);
    const isNew = leader !== undefined && leader.status!.epoch !== epoch;
    for (const { id, timeoutMs, endedAt } of committed.sessions.values()) {
      if (!openedAt.has(id)) openedAt.set(id, machine.queue.now);
      if (endedAt !== undefined || leader === undefined) continue;
      const isOld = machine.queue.now - openedAt.get(id)! > timeoutMs * UNITS_PER_MS;
      if ((neverRenews && isOld) || (grantsNothing && isNew && epoch !== 0)) leader.expireSession(BigInt(id));
    }
    epoch = leader?.status?.epoch ?? epoch;
    machine.after(POLL_MS * UNITS_PER_MS, look);
  };
  machine.after(0, look);
}
