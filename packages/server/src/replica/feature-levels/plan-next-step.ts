import type { ServerId } from '@zkl/consensus';
import { type LevelPlan } from '@zkl/wire';

/** What this server knows about a member's support for feature levels. */
export interface MemberLevel {
  readonly id: ServerId;
  /** Whether the member is connected at the moment. */
  readonly connected: boolean;
  /** The member's release. Empty if it has not reported one. */
  readonly release: string;
  /** The highest feature level that the member supports. */
  readonly levelMax: number;
  /** The highest feature level that the member's data directory is prepared for. */
  readonly prepared: number;
}

/** The inputs from which a leader decides its next step towards a feature level. */
export interface LevelView {
  /** The feature level to reach next. */
  readonly target: number;
  readonly plan: LevelPlan;
  readonly own: Pick<MemberLevel, 'levelMax' | 'prepared'>;
  readonly others: readonly MemberLevel[];
  /** Whether the cluster has a UUID, without which the feature level cannot be raised. */
  readonly hasUuid: boolean;
  /** The remaining rollback window if the plan is `wait`. 0 once it has passed. */
  readonly leftMs: number;
}

export type LevelStep =
  | { readonly kind: 'none' }
  /** No member is prepared for the level yet, and all of them could be. */
  | { readonly kind: 'begin' }
  /**
   * One member is prepared, so a rollback is no longer possible: ask these members to prepare too.
   */
  | { readonly kind: 'prepare'; readonly members: readonly ServerId[] }
  | { readonly kind: 'prepareSelf' }
  | { readonly kind: 'raise' };

const NONE: LevelStep = { kind: 'none' };

/**
 * Decides the leader's next step towards a feature level. It depends only on the members' current
 * state, so a new leader can continue wherever the previous one failed.
 */
export function nextStep({ target, plan, own, others, hasUuid, leftMs }: LevelView): LevelStep {
  if (own.levelMax < target) return NONE;
  const isAllHere = hasUuid && others.every(({ connected, levelMax }) => connected && levelMax >= target);
  const isBegun = own.prepared >= target || others.some(({ prepared }) => prepared >= target);
  if (!isBegun) return isAllHere && (plan === 'now' || (plan === 'wait' && leftMs <= 0)) ? { kind: 'begin' } : NONE;
  const members = others
    .filter(({ connected, levelMax, prepared }) => connected && levelMax >= target && prepared < target)
    .map(({ id }) => id);
  if (members.length > 0) return { kind: 'prepare', members };
  if (own.prepared < target) return { kind: 'prepareSelf' };
  return isAllHere && others.every(({ prepared }) => prepared >= target) ? { kind: 'raise' } : NONE;
}
