import { UNITS_PER_MS, type EventQueue } from './event-queue.ts';
import type { Random } from './random.ts';

/**
 * Tracks which simulated process is running. The code of each event belongs to one process, and so
 * do the timers that it sets.
 */
export class Machine {
  readonly queue: EventQueue;
  readonly random: Random;
  /** The current process. Undefined between events, and in the simulator's own events. */
  running: VirtualProcess | undefined;

  constructor(queue: EventQueue, random: Random) {
    this.queue = queue;
    this.random = random;
  }

  /** Schedules an event of the simulator itself, which belongs to no simulated process. */
  after(units: number, callback: () => void): void {
    this.queue.after(units, () => {
      this.running = undefined;
      callback();
    });
  }
}

/** The source of a callback: a timer, external input, or the process's next loop iteration. */
type Kind = 'timer' | 'input' | 'turn';

const WALL_START_MS = 1_700_000_000_000;
/** A real monotonic clock does not start at zero, so the simulated one does not either. */
const MONOTONIC_START_MS = 10_000;

/**
 * An operating system process in virtual time. It has its own clocks, and can be paused or killed.
 * Its pending callbacks are dropped when it dies.
 */
export class VirtualProcess {
  readonly name: string;
  readonly machine: Machine;
  /** The speed of the process's clock; 1 for no drift. */
  readonly clockRate: number;
  /** The offset of the process's wall clock from the true time, in milliseconds. */
  wallOffsetMs = 0;
  /** The longest delay of timers and event loop iterations, in units of virtual time. */
  lateMax: number;
  /** The number of timers and calls that would keep a real process from exiting. */
  references = 0;
  #isAlive = true;
  #isPaused = false;
  #held: { readonly kind: Kind; readonly callback: () => void }[] = [];
  #lastTurn = 0;
  /** The virtual time at which the synchronous work of the last callback ends. */
  #workEnd = 0;

  constructor(name: string, machine: Machine, clockRate: number, lateMax: number) {
    this.name = name;
    this.machine = machine;
    this.clockRate = clockRate;
    this.lateMax = lateMax;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Whether the event loop is blocked by `work`. */
  get isWorking(): boolean {
    return this.#workEnd > this.machine.queue.now;
  }

  /** The virtual time as the process sees it. */
  get #now(): number {
    return Math.max(this.machine.queue.now, this.#workEnd);
  }

  monotonicMs(): number {
    return this.msAt(this.#now);
  }

  sinceBootMs(): number {
    return this.monotonicMs();
  }

  wallMs(): number {
    return Math.floor(WALL_START_MS + this.msAt(this.#now) + this.wallOffsetMs);
  }

  protected msAt(units: number): number {
    return MONOTONIC_START_MS + (units / UNITS_PER_MS) * this.clockRate;
  }

  /** Sets a timer. It may fire late, but never early by the process's clock. */
  afterMs(ms: number, callback: () => void): void {
    const units = Math.max(1, Math.ceil((Math.max(1, ms) * UNITS_PER_MS) / this.clockRate));
    const lateUnits = this.#now - this.machine.queue.now + this.machine.random.below(this.lateMax);
    this.schedule(units + lateUnits, () => this.deliver('timer', callback));
  }

  protected schedule(units: number, callback: () => void): void {
    this.machine.queue.after(units, callback);
  }

  /** Calls back in a later event loop iteration. Callbacks keep their order. */
  nextTurn(callback: () => void): void {
    const { queue, random } = this.machine;
    this.#lastTurn = Math.max(this.#lastTurn, queue.now + random.below(this.lateMax));
    queue.after(this.#lastTurn - queue.now, () => this.deliver('turn', callback));
  }

  /** Calls back as external input, in a separate event at the current virtual time. */
  soon(callback: () => void): void {
    this.machine.queue.after(0, () => this.deliver('input', callback));
  }

  /** Runs a callback in this process: now, after a pause has ended, or never if it is dead. */
  deliver(kind: Kind, callback: () => void): void {
    if (!this.#isAlive) return;
    if (this.#isPaused || this.isWorking || this.#held.length > 0) this.#held.push({ kind, callback });
    else this.#run(callback);
  }

  /**
   * Lets the running callback take time: the process's clocks jump, and no other callback runs
   * until the virtual time has caught up. What this callback still sends is not delayed.
   */
  work(ms: number): void {
    const { queue } = this.machine;
    this.#workEnd = this.#now + Math.ceil((ms * UNITS_PER_MS) / this.clockRate);
    queue.after(this.#workEnd - queue.now, () => this.#release());
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#release();
  }

  /**
   * Runs the held callbacks. As in an event loop, due timers usually run first, then input, then
   * immediates. Sometimes input runs before the timers.
   */
  #release(): void {
    const held = this.#held;
    const order: readonly Kind[] = this.machine.random.chance(0.7)
      ? ['timer', 'input', 'turn']
      : ['input', 'timer', 'turn'];
    this.#held = order.flatMap((wanted) => held.filter(({ kind }) => kind === wanted));
    this.#catchUp();
  }

  /**
   * Runs the callbacks that were held during a pause, one per event. New ones queue behind them.
   */
  #catchUp(): void {
    if (this.#held.length === 0) return;
    this.machine.queue.after(0, () => {
      if (!this.#isAlive || this.#isPaused || this.isWorking) return;
      const next = this.#held.shift();
      if (next !== undefined) this.#run(next.callback);
      this.#catchUp();
    });
  }

  #run(callback: () => void): void {
    this.machine.running = this;
    callback();
  }

  kill(): void {
    this.#isAlive = false;
    this.#held = [];
  }
}
