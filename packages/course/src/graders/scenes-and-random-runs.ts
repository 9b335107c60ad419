/** The two kinds of trials: fixed scenes, which explain a failure, and random runs. */
import { runSeed, stormFragment, switchPlantedBugs, Violation } from '@zkl/simulator/core';
import { range } from './notation.ts';

/** Why a solution failed. */
export interface Objection {
  readonly message: string;
  /** What was thrown, so that the student's line can be found in its stack. */
  readonly error?: unknown;
  /** The URL fragment that shows the failure in the lab. */
  readonly link?: string | undefined;
  /** The link must be opened with the repository's code, not with the student's. */
  readonly needsOriginal?: boolean;
}

/** One short test of the student's code. */
export type Trial = () => Objection | undefined;

export interface Stage {
  /** What the solution achieves if all trials of this stage pass. */
  readonly claim: string;
  readonly trials: readonly Trial[];
  /** The trials take many seconds together, so the check shows its progress. */
  readonly isSlow?: boolean;
}

export interface Scene {
  readonly given: string;
  readonly right: string;
  readonly why: string;
  /** Replaces `why` for an outcome that is wrong for another reason. */
  readonly whyOf?: (yours: string) => string | undefined;
  readonly link?: string;
  /** Plays the scene, and describes the outcome. It passes if that is the text of `right`. */
  readonly run: () => string;
}

/** The exercises are about clusters whose members never change. */
export const FIXED_MEMBERS = { members: false } as const;

export function scenes(claim: string, all: readonly Scene[]): Stage {
  return { claim, trials: all.map((scene) => () => play(scene)) };
}

function play({ given, right, why, whyOf, link, run }: Scene): Objection | undefined {
  const explain = (yours: string): string =>
    `Given: ${given}.\nRight: ${right}.\nYours: ${yours}.\nWhy:   ${whyOf?.(yours) ?? why}.`;
  switchPlantedBugs(new Set());
  try {
    const yours = run();
    return yours === right ? undefined : { message: explain(yours), link };
  } catch (error) {
    return { message: explain(describeFailure(error)), link, error };
  }
}

/** Random runs with all checkers, from seed 1. */
export function randomRuns(seeds: number, claim = `all invariants hold in ${seeds} runs with faults`): Stage {
  const trials = range(1, seeds).map((seed): Trial => () => {
    const { failure, cluster } = runSeed(seed, FIXED_MEMBERS);
    if (failure === undefined) return undefined;
    return {
      message: `Seed ${seed} ${describeFailure(failure)}.`,
      link: `${stormFragment(seed, FIXED_MEMBERS)}&at=${Math.ceil(cluster.queue.now)}`,
      error: failure,
    };
  });
  return { claim, trials, isSlow: true };
}

/** One short line, with zxids as the course writes them. */
export function describeFailure(error: unknown): string {
  // The simulator's own message lists the state of every server.
  if (error instanceof Violation && error.property === 'liveness')
    return 'violates liveness: all faults are over, but the servers do not all commit new writes';
  const text = error instanceof Violation ? `violates ${error.message}` : `throws ${String(error)}`;
  return text
    .replace(/\n[^]*/, '')
    .replace(
      /0x([\da-f]+)([\da-f]{8})/g,
      (_, epoch: string, counter: string) => `${parseInt(epoch, 16)}:${parseInt(counter, 16)}`,
    )
    .slice(0, 200);
}
