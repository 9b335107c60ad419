import { maxZxid, minZxid, sameZxid, ZXID_ZERO, type RecoveredLog, type Zxid } from '@zkl/consensus';

/**
 * The zxid up to which a starting server must replay its log before it serves local reads.
 * Undefined if it must get its data from a leader: the directory is new, its first synchronization
 * was interrupted, or damage has left nothing.
 */
export function replayTargetOf({
  snapshotZxid,
  committedZxid,
  lastZxid,
  hardState,
  damage,
}: RecoveredLog): Zxid | undefined {
  const end = minZxid(committedZxid, lastZxid);
  if (snapshotZxid !== undefined) return maxZxid(snapshotZxid, end);
  const hasNone = damage === undefined ? hardState.currentEpoch === 0 : sameZxid(end, ZXID_ZERO);
  return hasNone ? undefined : end;
}
