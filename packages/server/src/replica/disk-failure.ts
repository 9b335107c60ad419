import type { NodeStatus } from '@zkl/consensus';

/** What the consensus node reports about this server's ability to write its log. */
export type DiskStatus = Partial<Pick<NodeStatus, 'withdrawn' | 'waitsForDisk' | 'leadsWithoutDisk' | 'writesRefused'>>;

/** Why this server's disk keeps it from serving clients, if it does. */
export function diskFailureOf({ withdrawn, waitsForDisk, writesRefused }: DiskStatus): string | undefined {
  if (withdrawn === 'lagging')
    return 'this server cannot keep up with the leader, because its disk or its network is too slow; it serves clients again once it has caught up';
  if (withdrawn === undefined && waitsForDisk !== true) return undefined;
  return writesRefused === undefined
    ? 'this server cannot write its log, because its disk hangs or is too slow; it serves clients again once the disk recovers'
    : 'this server cannot write its log, because its disk is full or its data directory is lost; it serves clients again once it can write';
}
