import type { TimingOptions } from './options.ts';

/**
 * All servers start a long write together, but a slower one ends it later. A server does not count
 * its own pause as silence of its peers, because no tick runs meanwhile. This class extends that by
 * the length of the pause, so that a peer may need twice as long, plus the election timeout.
 *
 * The trade-off is that a leader that fails just after a long write is replaced that much later.
 * Repeated long writes cannot hide a failure: the core limits for how long anything other than a
 * heartbeat counts, and a failed leader commits no further write.
 */
export class LongWritePause {
  readonly #timing: TimingOptions;
  #ticksLeft = 0;

  constructor(timing: TimingOptions) {
    this.#timing = timing;
  }

  /** Records that this server has just applied a long write. */
  onLongWrite(durationMs: number): void {
    const { syncTimeoutMs, tickMs } = this.#timing;
    this.#ticksLeft = Math.max(this.#ticksLeft, Math.floor(Math.min(durationMs, syncTimeoutMs) / tickMs));
  }

  /** Called when this server stops serving. Its next peers have not paused with it. */
  end(): void {
    this.#ticksLeft = 0;
  }

  /** Counts a tick. Returns true if the peers may still be applying that write. */
  onTick(): boolean {
    if (this.#ticksLeft === 0) return false;
    this.#ticksLeft--;
    return true;
  }
}
