import { LEVEL_OF_IMPLICIT_CONTAINERS } from '@zkl/wire/internal';
import { levelInUuid } from '../generate-ids.ts';
import type { ReplicaCore } from '../replica-core.ts';
import type { FeatureLevels } from './feature-levels.ts';

/** The level rises within a few disk writes. If it does not, waiting longer would not help. */
const WAIT_ELECTIONS = 10;
/** The same for a write, whose caller has a deadline. */
const WRITE_WAIT_MS = 2_000;

/**
 * Returns a readiness check that fails while a new cluster is about to reach its first feature
 * level. That needs all initial members, so one that was stopped earlier could not be replaced by a
 * join. Once the check has passed it keeps passing, so a late member makes no server unready.
 */
export function awaitsFirstLevel({ state, options }: ReplicaCore, levels: FeatureLevels): () => string | undefined {
  let untilMs: number | undefined;
  return () => {
    const { level, plan } = state.rules;
    const first = Math.min(levels.goal, firstLevelOf(state));
    const isRising = level < first && plan !== 'hold' && levels.allMembers.every(({ levelMax }) => levelMax >= first);
    untilMs = isRising ? (untilMs ?? performance.now() + WAIT_ELECTIONS * options.timing.electionTimeoutMs) : 0;
    return performance.now() < untilMs ? 'The new cluster is raising its feature level.' : undefined;
  };
}

/**
 * Returns a check that is true while this server leads a new cluster which is about to reach the
 * level of implicit containers. Clients can connect before a server is ready. It is false while an
 * initial member is missing, because locks must work without that member.
 */
export function awaitsImplicitContainers({ state, node }: ReplicaCore, levels: FeatureLevels): () => boolean {
  const needed = LEVEL_OF_IMPLICIT_CONTAINERS;
  let untilMs: number | undefined;
  return () => {
    const { level, plan } = state.rules;
    if (level > 0 || plan === 'hold' || firstLevelOf(state) < needed || node.status.role !== 'leading') return false;
    if (levels.allMembers.some(({ connected, levelMax }) => !connected || levelMax < needed)) return false;
    untilMs ??= performance.now() + WRITE_WAIT_MS;
    return performance.now() < untilMs;
  };
}

/** The highest level that the cluster may reach without a rollback window. */
function firstLevelOf({ appliedZxid, rules: { historyId } }: ReplicaCore['state']): number {
  return appliedZxid.epoch === 0 ? Infinity : ((historyId && levelInUuid(historyId)) ?? 0);
}
