import { levelInUuid } from '../identity/ids.js';
import type { ReplicaCore } from '../replica-core.js';
import type { FeatureLevels } from './feature-levels.js';

/** The level rises within a few disk writes. If it does not, waiting longer would not help. */
const WAIT_ELECTIONS = 10;

/**
 * Returns a readiness check that fails while a new cluster is about to reach its first feature
 * level. That needs all initial members, so one that was stopped earlier could not be replaced by a
 * join. Once the check has passed it keeps passing, so a late member makes no server unready.
 */
export function awaitsFirstLevel({ state, options }: ReplicaCore, levels: FeatureLevels): () => string | undefined {
  let untilMs: number | undefined;
  return () => {
    const { historyId, level, plan } = state.rules;
    const isNew = state.appliedZxid.epoch === 0;
    const first = Math.min(levels.goal, isNew ? Infinity : ((historyId && levelInUuid(historyId)) ?? 0));
    const isRising = level < first && plan !== 'hold' && levels.allMembers.every(({ levelMax }) => levelMax >= first);
    untilMs = isRising ? (untilMs ?? performance.now() + WAIT_ELECTIONS * options.timing.electionTimeoutMs) : 0;
    return performance.now() < untilMs ? 'The new cluster is raising its feature level.' : undefined;
  };
}
