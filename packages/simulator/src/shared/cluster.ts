import { EventQueue, UNITS_PER_MS } from './event-queue.js';
import { Trace } from './trace.js';
import { Violation } from './violation.js';
import type { Print, Run } from './level.js';
import type { Events } from './run-events.js';

/** After the faults have ended everything must be live within 30 simulated seconds. */
const SETTLE_MS_MAX = 30_000;
const STEP_MS = 100;

/**
 * One run of a seed: servers and clients in virtual time, faults, and checkers that watch all of
 * it.
 */
export abstract class SimulatedCluster<S, C> implements Run<S> {
  readonly settings: S;
  readonly queue = new EventQueue();
  readonly trace: Trace;
  /** How often what happened: a run that reached nothing proves nothing. */
  readonly counts = new Map<string, number>();
  abstract readonly servers: readonly {
    readonly id: number;
    /** Called when what it says of itself may have changed without a word. */
    checkHealth?(): void;
  }[];
  protected checkers: readonly C[] = [];
  #failure: Error | undefined;

  constructor(settings: S, print?: Print) {
    this.settings = settings;
    this.trace = new Trace(this.queue, print);
  }

  /** Virtual time that has passed, in seconds. */
  get simulatedSeconds(): number {
    return this.queue.now / UNITS_PER_MS / 1_000;
  }

  /**
   * The whole run, event by event: faults strike, all is mended, and everything must settle. Throws
   * a `Violation`, or what went wrong in the simulator itself.
   */
  abstract events(): Events;

  /** Notes that it happened once more. */
  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** A property does not hold: the run ends. */
  violate(property: string, message: string): void {
    this.fail(new Violation(property, message));
  }

  /** The first failure counts. */
  protected fail(error: Error): void {
    this.#failure ??= error;
  }

  protected each(notify: (checker: C) => void): void {
    if (this.#failure !== undefined) return;
    for (const checker of this.checkers) notify(checker);
  }

  protected *runFor(units: number): Events {
    const until = this.queue.now + units;
    // Time passes also when nothing happens.
    this.queue.after(units, () => undefined);
    do yield;
    while (this.#failure === undefined && this.queue.runNext(until));
    this.rethrow();
  }

  /** After the faults have ended: waits until it is so, and fails when that takes too long. */
  protected *until(isDone: () => boolean, otherwise: string): Events {
    for (let waited = 0; waited < SETTLE_MS_MAX; waited += STEP_MS) {
      for (const server of this.servers) server.checkHealth?.();
      if (isDone()) return;
      yield* this.runFor(STEP_MS * UNITS_PER_MS);
    }
    this.violate('liveness', `${otherwise} within ${SETTLE_MS_MAX} ms: ${this.describe()}`);
    this.rethrow();
  }

  /** Where everybody is. */
  protected abstract describe(): string;

  protected rethrow(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
