import type { ClockFaultSpec } from './fault-spec.ts';

/**
 * Replaces the process's global clocks and timers, so that a test can offset the wall clock and
 * change the speed of the monotonic clock. The monotonic clock still never goes backwards.
 */
export class FaultyClock {
  readonly #realNow = performance.now.bind(performance);
  readonly #realDate = Date;
  #offsetMs = 0;
  #rate = 1;
  /** The real and the simulated monotonic time at the last change of speed. */
  #real = this.#realNow();
  #shown = this.#real;

  set({ wallOffsetMs = 0, rate = 1 }: ClockFaultSpec): void {
    this.#shown = this.#now();
    this.#real = this.#realNow();
    this.#offsetMs = wallOffsetMs;
    this.#rate = rate;
  }

  install(): void {
    const wall = (): number => this.#realDate.now() + this.#offsetMs;
    globalThis.Date = new Proxy(this.#realDate, {
      construct: (target, args: unknown[], newTarget) =>
        Reflect.construct(target, args.length === 0 ? [wall()] : args, newTarget) as object,
      get: (target, name, receiver) => (name === 'now' ? wall : (Reflect.get(target, name, receiver) as unknown)),
    });
    performance.now = () => this.#now();
    const { setTimeout, setInterval } = globalThis;
    // Scale timer delays too, so that timers fire earlier on a fast clock.
    const scaled = (real: typeof setTimeout) =>
      Object.assign(
        (callback: (...args: unknown[]) => void, delayMs?: number, ...args: unknown[]) =>
          real(callback, delayMs === undefined ? undefined : delayMs / this.#rate, ...args),
        { __promisify__: real.__promisify__ },
      ) as typeof setTimeout;
    globalThis.setTimeout = scaled(setTimeout);
    globalThis.setInterval = scaled(setInterval as unknown as typeof setTimeout);
  }

  #now(): number {
    return this.#shown + (this.#realNow() - this.#real) * this.#rate;
  }
}
