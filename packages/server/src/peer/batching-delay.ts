/** The longest time that a non-urgent frame is held back for batching, in milliseconds. */
const WAIT_MS_MAX = 10;

/**
 * Decides how long a non-urgent frame may wait to share a socket write with the next urgent one.
 * Batching matters because every write wakes the peer's process, which takes CPU time from other
 * work on a machine with few cores.
 *
 * The delay is twice the gap between the last two urgent writes. If that exceeds `WAIT_MS_MAX`,
 * there is no delay: the next write would come too late, and the peer is idle anyway.
 */
export class BatchingDelay {
  #lastWriteMs = -Infinity;
  #gapMs = Infinity;

  /** Records the time of an urgent socket write, one that was not delayed for batching. */
  onUrgentWrite(nowMs: number): void {
    this.#gapMs = nowMs - this.#lastWriteMs;
    this.#lastWriteMs = nowMs;
  }

  /** How long to hold back a non-urgent frame. 0 means that it should be sent immediately. */
  get waitMs(): number {
    const waitMs = 2 * this.#gapMs;
    return waitMs <= WAIT_MS_MAX ? waitMs : 0;
  }
}
