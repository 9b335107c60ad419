/** The first wait, in milliseconds, before jitter. */
const FIRST_MS = 15;
/**
 * With this slow growth, a wait stays below half the time already spent, so the end of an election
 * is noticed promptly.
 */
const GROWTH = 1.5;
/** The longest wait, in milliseconds, before jitter. */
const LONGEST_MS = 1_000;

/**
 * The delay before the next attempt: 10 to 20 ms at first, then growing exponentially to about a
 * second. Jitter keeps clients that failed together from retrying together.
 *
 * @param failures - The number of consecutive failed attempts: 1, 2, 3, ...
 */
export function backoffMs(failures: number): number {
  const middle = Math.min(FIRST_MS * GROWTH ** Math.min(failures - 1, 32), LONGEST_MS);
  return middle * (2 / 3 + (Math.random() * 2) / 3);
}
