import { EventQueue, UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { Trace } from './trace.ts';
import { Violation } from './violation.ts';
import type { Print, Run } from './simulation-level.ts';
import type { Events } from './drive-event-loop.ts';

/** After the faults have ended, the cluster must recover within 30 simulated seconds. */
const SETTLE_MS_MAX = 30_000;
const STEP_MS = 100;

/** The base class of a simulation: servers and clients in virtual time, faults, and checkers. */
export abstract class SimulatedCluster<S, C> implements Run<S> {
  readonly settings: S;
  readonly queue = new EventQueue();
  readonly trace: Trace;
  /** How often each kind of event happened, which shows what the simulation has actually tested. */
  readonly counts = new Map<string, number>();
  abstract readonly servers: readonly {
    readonly id: number;
    /** Checks whether a damaged server has recovered, which can happen without an event. */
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
   * Steps through the run: it injects faults, heals them, and waits for the cluster to converge.
   * Throws a `Violation`, or an error of the simulator itself.
   */
  abstract events(): Events;

  /** Increments a named counter, which the simulation prints in its report. */
  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  /** Reports that a property is violated, which ends the simulation. */
  violate(property: string, message: string): void {
    this.fail(new Violation(property, message));
  }

  /** Fails the simulation. Only the first failure is kept. */
  protected fail(error: Error): void {
    this.#failure ??= error;
  }

  protected each(notify: (checker: C) => void): void {
    if (this.#failure !== undefined) return;
    for (const checker of this.checkers) notify(checker);
  }

  protected *runFor(units: number): Events {
    const until = this.queue.now + units;
    // An empty event makes virtual time advance even if nothing else happens.
    this.queue.after(units, () => undefined);
    do yield;
    while (this.#failure === undefined && this.queue.runNext(until));
    this.rethrow();
  }

  /** Runs until `isDone` returns true, and reports a liveness violation if that takes too long. */
  protected *until(isDone: () => boolean, otherwise: string): Events {
    for (let waited = 0; waited < SETTLE_MS_MAX; waited += STEP_MS) {
      for (const server of this.servers) server.checkHealth?.();
      if (isDone()) return;
      yield* this.runFor(STEP_MS * UNITS_PER_MS);
    }
    this.violate('liveness', `${otherwise} within ${SETTLE_MS_MAX} ms: ${this.describe()}`);
    this.rethrow();
  }

  /** Describes the state of all servers and clients, for the message of a liveness violation. */
  protected abstract describe(): string;

  protected rethrow(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
