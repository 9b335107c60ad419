import { RESTORE_EPOCHS } from '../../replica/identity/find-mismatch.js';

const MS_PER_EPOCH = 10_000;
/** One week. It is below `RESTORE_EPOCHS`, so restores from the same data stay in one range. */
const CLOCK_EPOCHS = 60_480;
const CLOCK_ERROR_MS_MAX = 60_000;

/**
 * The first epoch of a restored cluster, from the highest epoch that the restore has found. It lies
 * in the first range of `RESTORE_EPOCHS` epochs that leaves a gap of that size.
 *
 * Two surviving data directories know about the same epochs, and neither records a restore from the
 * other. The clock therefore chooses the epoch within the range, so that the later restore starts
 * above the earlier one's cluster. This fails if the clock wraps in between, which it does once a
 * week. A clock that never wraps would put all fencing tokens beyond the 53 bits of a double.
 */
export function restoreEpoch(knownEpoch: number, nowMs: number): number {
  const range = Math.ceil(knownEpoch / RESTORE_EPOCHS) + 1;
  return range * RESTORE_EPOCHS + (Math.floor(nowMs / MS_PER_EPOCH) % CLOCK_EPOCHS);
}

/** Whether {@link restoreEpoch} has grown with the clock during all the time since `sinceMs`. */
export function hasClockGrown(sinceMs: number, nowMs: number): boolean {
  const weekOf = (ms: number): number => Math.floor(ms / MS_PER_EPOCH / CLOCK_EPOCHS);
  return weekOf(sinceMs) === weekOf(nowMs) && nowMs >= sinceMs - CLOCK_ERROR_MS_MAX;
}
