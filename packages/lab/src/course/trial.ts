/** What the judges of the course are made of. */
import { runSeed, stormFragment } from '@zkl/simulator/core';
import { breachOf } from '../run/run.js';

/** Why a judge is not content. */
export interface Objection {
  readonly rule: string;
  readonly message: string;
  /** The end of a link to the lab that shows it. */
  readonly link?: string;
  /** It shows only with the repository's own code, not with the learner's. */
  readonly needsOriginal?: boolean;
}

/** One short try of the learner's code. */
export type Trial = () => Objection | undefined;

export interface Stage {
  /** What is true once all its trials have passed. */
  readonly claim: string;
  readonly trials: readonly Trial[];
}

/** Seeds from 1 with all checkers. `advice` follows what a checker has said. */
export function storms(count: number, advice = ''): Trial[] {
  return Array.from({ length: count }, (_, index) => () => {
    const { failure, seed, cluster } = runSeed(index + 1);
    if (failure === undefined) return undefined;
    const { rule, message } = breachOf(failure);
    return {
      rule,
      message: `in seed ${seed}, ${message}${rule === 'error' ? '' : advice}`,
      link: `${stormFragment(seed, {})}&at=${Math.ceil(cluster.queue.now)}`,
    };
  });
}
