/** The types and helpers that the course's graders share. */
import { runSeed, stormFragment } from '@zkl/simulator/core';
import { breachOf } from '../run/run.js';

/** Why a solution failed. */
export interface Objection {
  readonly rule: string;
  readonly message: string;
  /** The URL fragment that shows the failure in the lab. */
  readonly link?: string;
  /** The link must be opened with the repository's code, not with the student's. */
  readonly needsOriginal?: boolean;
}

/** One short test of the student's code. */
export type Trial = () => Objection | undefined;

export interface Stage {
  /** What the solution achieves if all trials of this stage pass. */
  readonly claim: string;
  readonly trials: readonly Trial[];
}

/** The exercises are about clusters whose members never change. */
export const FIXED_MEMBERS = { members: false } as const;

/** Random runs with all checkers, from seed 1. `advice` is appended to a checker's message. */
export function storms(count: number, advice = ''): Trial[] {
  return Array.from({ length: count }, (_, index) => () => {
    const { failure, seed, cluster } = runSeed(index + 1, FIXED_MEMBERS);
    if (failure === undefined) return undefined;
    const { rule, message } = breachOf(failure);
    return {
      rule,
      message: `in seed ${seed}, ${message}${rule === 'error' ? '' : advice}`,
      link: `${stormFragment(seed, FIXED_MEMBERS)}&at=${Math.ceil(cluster.queue.now)}`,
    };
  });
}
