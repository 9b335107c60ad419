const ATTEMPT_SHARE_MIN = 0.1;
const ATTEMPT_MS_MIN = 100;

/**
 * Whether too little time is left for another attempt after a failure: less than 100 ms or a tenth
 * of the timeout, whichever is smaller. Its response would probably miss the deadline, and turn a
 * write's `rejected` outcome into `unknown`.
 */
export function isTooLate(remainingMs: number, timeoutMs: number): boolean {
  return remainingMs < Math.min(ATTEMPT_MS_MIN, timeoutMs * ATTEMPT_SHARE_MIN);
}
