import type { Operation } from '../shared/pipeline-operation.ts';

/** A write that was held back more often is paced, whatever the replies to it were. */
const UNPACED_HOLDS_MAX = 2;

/**
 * Keeps the traffic of a burst linear when the cluster refuses many of its writes. Each refusal
 * voids the writes in flight behind it, so resending them all each time would be quadratic.
 *
 * The replies to the voided writes show which of them will probably be refused. Sending pauses
 * behind each run of those, until it is answered. If the cluster accepts them after all, the number
 * of writes in flight doubles with each round trip. Writes are delayed, but never reordered.
 */
export class ResendPacer {
  #wasLastRefused = false;
  /** A paced write is sent only while fewer writes than this are in flight. */
  #window = 0;

  /** Whether `write` may be sent behind other writes that are in flight. */
  admits(write: Operation, writesInFlight: number): boolean {
    const isPaced = (this.#wasLastRefused && !write.wasRefused) || write.holds > UNPACED_HOLDS_MAX;
    return !isPaced || writesInFlight < this.#window;
  }

  onSent(write: Operation): void {
    this.#wasLastRefused = write.wasRefused;
  }

  /** Records that `write` must be resent because an earlier write was refused. */
  onHeld(write: Operation, isRefused: boolean): void {
    write.holds += 1;
    write.wasRefused = isRefused;
  }

  /** Records the final reply to `write`. */
  onAnswered(write: Operation, isRefused: boolean): void {
    if (isRefused) this.#window = 0;
    else if (this.#window > 0 || write.wasRefused || write.holds > UNPACED_HOLDS_MAX) this.#window += 1;
  }
}
