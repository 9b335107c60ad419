import type { Clock } from '../ports.ts';

/** Snapshot work may use at most 1 / WORK_PARTS of the event loop's time. */
const WORK_PARTS = 5;
/**
 * The longest wait for one chunk's CPU time, so that a pause of the process is not charged as work.
 */
const WORK_WAIT_MS_MAX = 100;
/**
 * The maximum credit for time that has passed since the last chunk was due. Time spent waiting for
 * the disk counts toward the rate limit, but an idle period must not allow a large burst.
 */
const CREDIT_MS_MAX = 25;
/** Shorter waits start no timer. They accumulate until the total reaches this length. */
const WAIT_MS_MIN = 2;
/**
 * A log that has not grown for IDLE_MS is idle, and the rate limit is then IDLE_FACTOR times
 * higher.
 */
const IDLE_MS = 250;
const IDLE_FACTOR = 4;

export interface SnapshotPacerOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'every'>;
  /** The rate limit of background work, such as snapshots, while clients are writing. */
  readonly bytesPerSecond: number;
  /** Returns the bytes of log since the newest snapshot. The value drops after each snapshot. */
  readonly logBytes: () => number;
}

/**
 * The rate limiter for saving and sending snapshots, which keeps them from slowing down clients.
 * All snapshots share one budget.
 *
 * - The limit is `bytesPerSecond` while the log grows, and four times that while the log is idle.
 * - Each byte appended to the log allows one more byte. So a transfer is never slower than the log
 *   that it must catch up with.
 * - Snapshot work gets at most a fifth of the event loop's time, so a busy machine slows it down.
 *
 * Reading old log blocks for a learner uses the same budget. The trade-off is that a large state
 * takes longer to reach a new server, and more log is retained and replayed. `npm run bench --
 * compare --rows snapshot,transfer` measures the effect on writers.
 */
export class SnapshotPacer {
  readonly #options: SnapshotPacerOptions;
  readonly #waking = new Set<() => void>();
  /** The time from which the next chunk may start, given the cost of all earlier chunks. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #logBytes: number;
  #grewMs: number;

  constructor(options: SnapshotPacerOptions) {
    this.#options = options;
    this.#logBytes = options.logBytes();
    this.#grewMs = options.clock.monotonicMs();
  }

  /**
   * Charges a chunk of `bytes` that blocked the event loop for `workMs`, and resolves when the next
   * chunk may start.
   *
   * @param waitMsMax - Limits the wait. Any cost beyond it is not charged to later chunks.
   */
  async pay(bytes: number, workMs = 0, waitMsMax = Number.POSITIVE_INFINITY): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    const grown = this.#growth(nowMs);
    const isIdle = nowMs - this.#grewMs > IDLE_MS;
    const rate = this.#options.bytesPerSecond * (isIdle ? IDLE_FACTOR : 1);
    const bytesMs = (Math.max(0, bytes - grown) / rate) * 1_000;
    const restMs = Math.min(workMs * (WORK_PARTS - 1), WORK_WAIT_MS_MAX);
    const dueMs = Math.max(Math.max(this.#dueMs, nowMs - CREDIT_MS_MAX) + bytesMs, nowMs + restMs);
    this.#dueMs = Math.max(this.#dueMs, Math.min(dueMs, nowMs + waitMsMax));
    const waitMs = Math.min(this.#dueMs - nowMs, waitMsMax);
    if (waitMs >= WAIT_MS_MIN) await this.#wait(waitMs);
  }

  /** Resumes all background work that is waiting for the rate limit in `pay`. */
  wake(): void {
    for (const wake of this.#waking) wake();
  }

  #growth(nowMs: number): number {
    const bytes = this.#options.logBytes();
    const grown = Math.max(0, bytes - this.#logBytes);
    this.#logBytes = bytes;
    if (grown > 0) this.#grewMs = nowMs;
    return grown;
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        cancel();
        this.#waking.delete(end);
        resolve();
      };
      const cancel = this.#options.clock.every(ms, end);
      this.#waking.add(end);
    });
  }
}
