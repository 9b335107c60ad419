import type { Status } from '@zkl/consensus';
import type { Events } from '../drive-event-loop.ts';
import { Violation } from '../violation.ts';

/** A liveness property that does not hold at the moment. */
export type Problem = readonly [property: string, message: string];

/** Times are multiples of the election timeout. */
export interface ServiceCheck {
  /** How long the cluster may take to overcome the faults. */
  readonly recovery: number;
  /** How long all properties must then hold without a break. */
  readonly steady: number;
  runFor(timeouts: number): Events;
  /** Returns what is wrong at the time `now`, which starts at 0. */
  problems(now: number): Iterable<Problem>;
  describe(): string;
}

/** The interval between two checks. */
export const STEP = 0.25;
const REACHED_BYTES_MAX = 2_000;

/**
 * Runs until all properties have held for a period, which must begin within a bound. A single
 * successful write would prove little: a faulty server may disrupt the others again and again.
 */
export function* expectSteadyService(check: ServiceCheck): Events {
  for (let now = STEP, steadySince = 0; now - steadySince <= check.steady; now += STEP) {
    yield* check.runFor(STEP);
    // The checks keep state, so all of them must run.
    const problem = [...check.problems(now)][0];
    if (problem === undefined) continue;
    steadySince = now;
    const [property, message] = problem;
    if (now > check.recovery)
      throw new Violation(property, `after ${now} election timeouts, ${message}: ${check.describe()}`);
  }
}

/**
 * Whether a server may still be queueing blocks for a stopped disk. The leader's limit on
 * unacknowledged bytes bounds a follower's queue, but the workload reaches only a small limit.
 * The same limit applies to a leader that stays because the other disks are slow.
 */
export function mayQueue(role: Status['role'] | undefined, healthySync: number, inflightBytes = Infinity): boolean {
  return (role === 'following' || (role === 'leading' && healthySync > 0)) && inflightBytes > REACHED_BYTES_MAX;
}

/** The past values of a counter that only grows, such as the number of committed writes. */
export class Progress {
  readonly #changes: { readonly at: number; readonly value: number }[] = [];

  record(now: number, value: number): void {
    if (value !== this.#changes.at(-1)?.value) this.#changes.push({ at: now, value });
  }

  /** When the counter last grew. */
  get changedAt(): number {
    return this.#changes.at(-1)?.at ?? 0;
  }

  /** When the counter grew beyond this value, or infinity if it has not. */
  passedAt(value: number): number {
    return this.#changes.find((change) => change.value > value)?.at ?? Infinity;
  }
}
