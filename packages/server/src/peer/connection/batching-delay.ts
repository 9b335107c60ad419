/** The longest time that a non-urgent frame is held back for batching, in milliseconds. */
const WAIT_MS_MAX = 10;
const IDLE_WAIT_MS = 1;

/**
 * Decides how long a non-urgent frame may wait to share a socket write with the next urgent one.
 * Batching matters because every write wakes the peer's process, which takes CPU time from other
 * work on a machine with few cores.
 *
 * The delay is twice the gap between the last two urgent writes. If that exceeds `WAIT_MS_MAX`,
 * the next write would come too late. The frame then waits only `IDLE_WAIT_MS`, so that the client
 * gets its reply before the peers wake up and compete with it for a core.
 *
 * The trade-off is that followers learn of a commit slightly later.
 */
export class BatchingDelay {
  #lastWriteMs = -Infinity;
  #gapMs = Infinity;

  /** Records the time of an urgent socket write, one that was not delayed for batching. */
  onUrgentWrite(nowMs: number): void {
    this.#gapMs = nowMs - this.#lastWriteMs;
    this.#lastWriteMs = nowMs;
  }

  /** How long to hold back a non-urgent frame. */
  get waitMs(): number {
    const waitMs = 2 * this.#gapMs;
    return waitMs <= WAIT_MS_MAX ? waitMs : IDLE_WAIT_MS;
  }
}
