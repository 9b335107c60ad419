import { VirtualProcess } from '@zkl/testing/virtual-time';

/** A process whose machine can be suspended, which also stops its timers and monotonic clock. */
export class SuspendableProcess extends VirtualProcess {
  /** Whether the uptime includes the time in suspend. Only a planted bug makes this false. */
  countsSleep = true;
  /** The total virtual time for which the machine was suspended. */
  #slept = 0;
  #skippedMs = 0;
  #asleepSince: number | undefined;
  readonly #untilAwake: (() => void)[] = [];

  override monotonicMs(): number {
    return this.msAt((this.#asleepSince ?? this.machine.queue.now) - this.#slept) + this.#skippedMs;
  }

  /** The uptime, which keeps running while the machine is suspended. */
  override sinceBootMs(): number {
    return this.countsSleep ? this.msAt(this.machine.queue.now) + this.#skippedMs : this.monotonicMs();
  }

  /** Advances the clocks of an idle process, which is cheaper than simulating that time. */
  skip(ms: number): void {
    this.#skippedMs += ms;
  }

  /** Suspends the machine until the process is resumed. */
  sleep(): void {
    this.pause();
    this.#asleepSince = this.machine.queue.now;
  }

  override resume(): void {
    if (this.#asleepSince !== undefined) {
      this.#slept += this.machine.queue.now - this.#asleepSince;
      this.#asleepSince = undefined;
      for (const resume of this.#untilAwake.splice(0)) resume();
    }
    super.resume();
  }

  /** Calls back after a delay that excludes the time in which the machine is suspended. */
  protected override schedule(units: number, callback: () => void): void {
    const { queue } = this.machine;
    const before = this.#slept;
    queue.after(units, () => {
      const asleep = this.#asleepSince === undefined ? 0 : queue.now - this.#asleepSince;
      const missing = this.#slept - before + asleep;
      if (missing === 0) callback();
      else if (this.#asleepSince === undefined) this.schedule(missing, callback);
      else this.#untilAwake.push(() => this.schedule(missing, callback));
    });
  }
}
