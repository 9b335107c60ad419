import { LevelPlan as ProtoPlan, type ClusterLimits as ProtoLimits, type Level } from '@zkl/protocol/lean';
import type { ClusterLevel, ClusterLimits, LevelPlan } from '../../base/api/cluster-results.ts';

/** The protobuf values of the feature level plans. */
export const LEVEL_PLANS: Readonly<Record<LevelPlan, ProtoPlan>> = {
  wait: ProtoPlan.WAIT,
  now: ProtoPlan.NOW,
  hold: ProtoPlan.HOLD,
};

export function toClusterLevel({ level }: { readonly level?: Level | undefined }): ClusterLevel {
  const plans = Object.keys(LEVEL_PLANS) as LevelPlan[];
  return {
    level: level?.level ?? 0,
    levelMax: level?.levelMax ?? 0,
    plan: plans.find((plan) => LEVEL_PLANS[plan] === level?.plan) ?? 'wait',
    members: (level?.members ?? []).map((member) => ({
      serverId: member.serverId,
      connected: member.connected,
      version: member.version === '' ? undefined : member.version,
      levelMax: member.levelMax,
      levelPrepared: member.levelPrepared,
    })),
    risesInMs: level?.risesInMs === undefined ? undefined : Number(level.risesInMs),
    leaderId: level?.leaderId ?? 0,
  };
}

export function toClusterLimits({ limits }: { readonly limits?: ProtoLimits | undefined }): ClusterLimits {
  return { valueBytesMax: Number(limits?.valueBytesMax ?? 0n), sessionsMax: Number(limits?.sessionsMax ?? 0n) };
}
