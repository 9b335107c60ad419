import { RESTORE_EPOCHS } from '../../replica/identity/find-mismatch.js';

const SECONDS_PER_DAY = 86_400;

/**
 * The first epoch of a restored cluster, from the highest epoch that the restore has found.
 *
 * Two surviving data directories know about the same epochs, and neither records a restore from the
 * other. The time of day is added so that the later restore starts above the earlier one's cluster,
 * which has fewer elections than seconds pass. This holds within one UTC day. A clock that never
 * wraps would hold always, but would put every fencing token beyond the 53 bits of a double.
 */
export function restoreEpoch(knownEpoch: number, nowMs: number): number {
  return knownEpoch + RESTORE_EPOCHS + (Math.floor(nowMs / 1_000) % SECONDS_PER_DAY);
}
