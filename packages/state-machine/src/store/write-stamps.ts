/** The zxid and the timestamp (as two 32-bit words) of the current write. The object is reused. */
export interface Moment {
  epoch: number;
  counter: number;
  timeLow: number;
  timeHigh: number;
}

/**
 * Returns the next znode version. Versions are int32, and skip -1 ("any version") when they wrap.
 */
export function nextVersion(version: number): number {
  const next = (version + 1) | 0;
  return next === -1 ? 0 : next;
}
