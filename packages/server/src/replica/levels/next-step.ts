import type { ServerId } from '@zkl/consensus';
import type { LevelPlan } from '@zkl/wire';

/** What the leader knows of another member. */
export interface MemberLevel {
  readonly id: ServerId;
  /** Messages go both ways at this moment. */
  readonly connected: boolean;
  /** Its release; empty when it has not said so. */
  readonly release: string;
  /** The highest level that it knows, and the highest that its data folder is prepared for. */
  readonly levelMax: number;
  readonly prepared: number;
}

/** All that decides what a leader does next on the way to a level. */
export interface LevelView {
  /** The level after the one in force. */
  readonly target: number;
  readonly plan: LevelPlan;
  readonly own: Pick<MemberLevel, 'levelMax' | 'prepared'>;
  readonly others: readonly MemberLevel[];
  /** Whether the history has an id. */
  readonly isNamed: boolean;
  /** How long it must still wait if the plan is to wait; 0: no longer. */
  readonly leftMs: number;
}

export type LevelStep =
  | { readonly kind: 'none' }
  /** Nobody is prepared, and all could be. */
  | { readonly kind: 'begin' }
  /** There is no way back any more: these are to prepare themselves. */
  | { readonly kind: 'prepare'; readonly members: readonly ServerId[] }
  | { readonly kind: 'prepareSelf' }
  | { readonly kind: 'raise' };

const NONE: LevelStep = { kind: 'none' };

/**
 * What a leader does next. It follows from what is so, and not from what was done: so a leader may die
 * at any point, and the next one goes on.
 */
export function nextStep({ target, plan, own, others, isNamed, leftMs }: LevelView): LevelStep {
  if (own.levelMax < target) return NONE;
  const isAllHere = isNamed && others.every(({ connected, levelMax }) => connected && levelMax >= target);
  const isBegun = own.prepared >= target || others.some(({ prepared }) => prepared >= target);
  if (!isBegun) return isAllHere && (plan === 'now' || (plan === 'wait' && leftMs <= 0)) ? { kind: 'begin' } : NONE;
  const members = others
    .filter(({ connected, levelMax, prepared }) => connected && levelMax >= target && prepared < target)
    .map(({ id }) => id);
  if (members.length > 0) return { kind: 'prepare', members };
  if (own.prepared < target) return { kind: 'prepareSelf' };
  return isAllHere && others.every(({ prepared }) => prepared >= target) ? { kind: 'raise' } : NONE;
}
