import { RESTORE_EPOCHS } from '../../replica/identity/find-mismatch.ts';

const MS_PER_EPOCH = 10_000;
/** One week. It is below `RESTORE_EPOCHS`, so restores from the same data stay in one range. */
export const CLOCK_EPOCHS = 60_480;
const CLOCK_ERROR_MS_MAX = 60_000;
/** Covers the elections that a replaced directory has missed, if the clock is not above it. */
const MARGIN_EPOCHS = 10;
/** Restores that are seconds apart get ahead of the clock. Further ahead, the clock is no bound. */
const AHEAD_EPOCHS_MAX = 60;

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

/**
 * Like {@link restoreEpoch}, for a restore over a directory that has reached `replacedEpoch`.
 *
 * If that directory is in the range that this restore would choose without it, the restore stays
 * there. After a further skip, the same restore on a new machine would lower the fencing tokens.
 *
 * @param isSameWeek - Whether every restore since the source was in this week. Only then does the
 *   clock bound the elections of its cluster, which the directory may have missed.
 */
export function restoreEpochOver(
  knownEpoch: number,
  replacedEpoch: number,
  nowMs: number,
  isSameWeek: boolean,
): number {
  const epoch = restoreEpoch(knownEpoch, nowMs);
  const rangeStart = epoch - (epoch % RESTORE_EPOCHS);
  if (isSameWeek && replacedEpoch >= rangeStart && replacedEpoch <= epoch + AHEAD_EPOCHS_MAX)
    return epoch > replacedEpoch ? epoch : replacedEpoch + MARGIN_EPOCHS;
  return restoreEpoch(Math.max(knownEpoch, replacedEpoch), nowMs);
}

/** Whether {@link restoreEpoch} has grown with the clock during all the time since `sinceMs`. */
export function hasClockGrown(sinceMs: number, nowMs: number): boolean {
  const weekOf = (ms: number): number => Math.floor(ms / MS_PER_EPOCH / CLOCK_EPOCHS);
  return weekOf(sinceMs) === weekOf(nowMs) && nowMs >= sinceMs - CLOCK_ERROR_MS_MAX;
}
