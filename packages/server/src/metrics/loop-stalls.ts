import type { Clock } from '@zkl/consensus';

/** As in the alert ZklOverloaded. */
const STALL_MS_MIN = 100;
/** One long write, or a suspended machine, says nothing about the load. */
const COUNTED_MS_MAX = 1_000;
const WINDOW_MS = 30_000;
/** Longer than any tick interval, and than the stalls of a busy machine. */
const FREEZE_MS_MIN = 5_000;

/**
 * The recent delays of the event loop, for `zkl status`. The metrics cannot tell them, because they
 * may be off, and each scrape resets them.
 */
export class LoopStalls {
  readonly #clock: Clock;
  /** Oldest first. Stalls do not overlap, so the window holds at most 300. */
  #stalls: { readonly endMs: number; readonly delayMs: number }[] = [];
  #hasServed = false;
  #firedAtMs = Infinity;
  #wokeAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** A clock whose timers record how late they fire, so that measuring wakes no idle server. */
  observingClock(): Clock {
    const clock = this.#clock;
    return {
      monotonicMs: clock.monotonicMs.bind(clock),
      wallMs: clock.wallMs.bind(clock),
      nextTurn: clock.nextTurn.bind(clock),
      ...(clock.soon && { soon: clock.soon.bind(clock) }),
      every: (periodMs, callback) => {
        let lastMs = clock.monotonicMs();
        return clock.every(periodMs, () => {
          const nowMs = clock.monotonicMs();
          if (nowMs - lastMs - periodMs > STALL_MS_MIN) this.#record(lastMs + periodMs, nowMs);
          if (nowMs - this.#firedAtMs > FREEZE_MS_MIN) this.#wokeAtMs = nowMs;
          lastMs = this.#firedAtMs = nowMs;
          callback();
        });
      },
    };
  }

  /** Starts the record. The replay of the log blocks the event loop, but delays no client. */
  onServing(): void {
    this.#hasServed = true;
  }

  /** The time since the process was last frozen. It may read its sockets before a timer fires. */
  get awakeMs(): number {
    const nowMs = this.#clock.monotonicMs();
    return nowMs - this.#firedAtMs > FREEZE_MS_MIN ? 0 : nowMs - this.#wokeAtMs;
  }

  /** `LoopStalls` in the proto. */
  get recent(): { blockedMs: number; longestMs: number } {
    const delays = this.#inWindow().map(({ delayMs }) => delayMs);
    return {
      blockedMs: delays.reduce((sum, delayMs) => sum + Math.min(delayMs, COUNTED_MS_MAX), 0),
      longestMs: Math.max(0, ...delays),
    };
  }

  #record(dueMs: number, endMs: number): void {
    if (!this.#hasServed) return;
    // Several timers can be late because of one stall.
    if (dueMs < (this.#stalls.at(-1)?.endMs ?? -Infinity)) return;
    this.#stalls = [...this.#inWindow(), { endMs, delayMs: endMs - dueMs }];
  }

  #inWindow(): { readonly endMs: number; readonly delayMs: number }[] {
    const sinceMs = this.#clock.monotonicMs() - WINDOW_MS;
    return this.#stalls.filter(({ endMs }) => endMs > sinceMs);
  }
}
