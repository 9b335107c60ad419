import { ZnodeStateMachine } from '@zkl/state-machine';
import type { Client } from '../coordination/client-limits/per-owner-accounting.ts';
import { ReplicatedLimits } from '../coordination/client-limits/session-client-id-limits.ts';
import type { WriteRules } from '../coordination/request/admit-write.ts';
import { LevelGate } from '../replica/feature-levels/level-gate.ts';
import { testOwners } from './test-owners.ts';

const replicatedLimits = new ReplicatedLimits(new ZnodeStateMachine());

/** A client of a server without access control. */
export const CLIENT: Client = { permit: undefined, owner: testOwners({}).ownerAt('a') };

/** The rules of an empty server at this feature level. */
export function rulesOf(level: number, writeBytesMax = 1_000): WriteRules {
  const levelGate = new LevelGate({
    level: () => level,
    members: () => [],
    isCurrent: () => true,
    awaitsFirstLevel: () => false,
  });
  const limits = { writeBytesMax, minSessionTimeoutMs: 1_000, maxSessionTimeoutMs: 60_000 };
  return { state: { rules: { level } }, levelGate, replicatedLimits, limits };
}
