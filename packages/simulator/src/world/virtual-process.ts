import type { EventQueue } from '../shared/event-queue.js';
import type { Random } from '../shared/random.js';
import { UNITS_PER_MS } from '../shared/event-queue.js';

/** Who runs at the moment: the code between two events belongs to one process, and so do the timers that it sets. */
export class Machine {
  readonly queue: EventQueue;
  readonly random: Random;
  /** Undefined between events, and in those of the world itself. */
  running: VirtualProcess | undefined;

  constructor(queue: EventQueue, random: Random) {
    this.queue = queue;
    this.random = random;
  }

  /** An event of the world itself: nobody's process runs in it. */
  after(units: number, callback: () => void): void {
    this.queue.after(units, () => {
      this.running = undefined;
      callback();
    });
  }
}

/** What comes to a process: by its own clock, from outside, or from itself in a later turn. */
type Kind = 'timer' | 'input' | 'turn';

const WALL_START_MS = 1_700_000_000_000;
/** No monotonic clock begins at zero. */
const MONOTONIC_START_MS = 10_000;

/** One process of the operating system, in virtual time: it has clocks of its own, can stand still, and dies. What it asked for dies with it. */
export class VirtualProcess {
  readonly name: string;
  readonly machine: Machine;
  /** 1 for a clock that is right. */
  readonly clockRate: number;
  /** How far the wall clock is off. */
  wallOffsetMs = 0;
  /** How late timers and turns may come, in units. */
  lateMax: number;
  #isAlive = true;
  #isPaused = false;
  #held: { readonly kind: Kind; readonly callback: () => void }[] = [];
  #lastTurn = 0;
  /** In which its machine slept, in units; and since when it does. */
  #slept = 0;
  #asleepSince: number | undefined;
  readonly #untilAwake: (() => void)[] = [];
  /**
   * Whether the time since the start of its machine counts the time in which that slept, as it
   * should.
   */
  countsSleep = true;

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

  /** Stands still while its machine sleeps. */
  monotonicMs(): number {
    return this.#msAt((this.#asleepSince ?? this.machine.queue.now) - this.#slept);
  }

  /** Goes on while its machine sleeps. */
  sinceBootMs(): number {
    return this.countsSleep ? this.#msAt(this.machine.queue.now) : this.monotonicMs();
  }

  wallMs(): number {
    return Math.floor(WALL_START_MS + this.#msAt(this.machine.queue.now) + this.wallOffsetMs);
  }

  #msAt(units: number): number {
    return MONOTONIC_START_MS + (units / UNITS_PER_MS) * this.clockRate;
  }

  /** Never comes before its time, on the clock of the process. */
  afterMs(ms: number, callback: () => void): void {
    const units = Math.max(1, Math.ceil((Math.max(1, ms) * UNITS_PER_MS) / this.clockRate));
    this.#afterAwake(units + this.machine.random.below(this.lateMax), () => this.deliver('timer', callback));
  }

  /** Timers do not count the time in which the machine slept. */
  #afterAwake(units: number, callback: () => void): void {
    const { queue } = this.machine;
    const before = this.#slept;
    queue.after(units, () => {
      const asleep = this.#asleepSince === undefined ? 0 : queue.now - this.#asleepSince;
      const missing = this.#slept - before + asleep;
      if (missing === 0) callback();
      else if (this.#asleepSince === undefined) this.#afterAwake(missing, callback);
      else this.#untilAwake.push(() => this.#afterAwake(missing, callback));
    });
  }

  /** In the order in which they were asked for. */
  nextTurn(callback: () => void): void {
    const { queue, random } = this.machine;
    this.#lastTurn = Math.max(this.#lastTurn, queue.now + random.below(this.lateMax));
    queue.after(this.#lastTurn - queue.now, () => this.deliver('turn', callback));
  }

  /** From outside, in an event of its own: at once. */
  soon(callback: () => void): void {
    this.machine.queue.after(0, () => this.deliver('input', callback));
  }

  /** Lets it happen to the process, in the present event: later, if it stands still; never, once it is dead. */
  deliver(kind: Kind, callback: () => void): void {
    if (!this.#isAlive) return;
    if (this.#isPaused || this.#held.length > 0) this.#held.push({ kind, callback });
    else this.#run(callback);
  }

  pause(): void {
    this.#isPaused = true;
  }

  /** Its machine sleeps until the process is resumed. */
  sleep(): void {
    this.pause();
    this.#asleepSince = this.machine.queue.now;
  }

  /** Timers that are due come first, as in an event loop, and turns last; but what came from outside may be looked at before them. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#wake();
    const held = this.#held;
    const order: readonly Kind[] = this.machine.random.chance(0.7)
      ? ['timer', 'input', 'turn']
      : ['input', 'timer', 'turn'];
    this.#held = order.flatMap((wanted) => held.filter(({ kind }) => kind === wanted));
    this.#catchUp();
  }

  #wake(): void {
    if (this.#asleepSince === undefined) return;
    this.#slept += this.machine.queue.now - this.#asleepSince;
    this.#asleepSince = undefined;
    for (const resume of this.#untilAwake.splice(0)) resume();
  }

  /** What was held comes one by one, each in an event of its own; what comes meanwhile stands behind it. */
  #catchUp(): void {
    if (this.#held.length === 0) return;
    this.machine.queue.after(0, () => {
      if (!this.#isAlive || this.#isPaused) return;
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
