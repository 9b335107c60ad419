import type { ClientUsage } from '@zkl/protocol';
import type { Owner } from '../client-limits/per-owner-accounting.ts';
import type { SessionStreamDependencies } from '../stream/stream-dependencies.ts';

export type OwnerUsage = Omit<ClientUsage, '$typeName' | '$unknown'>;

const CURRENT = [
  'connections',
  'sessions',
  'attachedSessions',
  'watches',
  'memoryBytes',
  'requestsPerSecond',
  'failuresPerSecond',
] as const;

/**
 * What each owner holds and sends on this server. They are sorted by their largest share of any
 * figure, so that the first few include whoever leaks or repeats something.
 */
export function ownerUsage({ owners, attachments, replicatedLimits }: SessionStreamDependencies): OwnerUsage[] {
  // The reports of all servers are added up, so each counts only the sessions that it has admitted.
  const admitted = new Map<Owner, number>();
  for (const { owner } of replicatedLimits.sessions()) admitted.set(owner, (admitted.get(owner) ?? 0) + 1);
  const [attached, nowMs] = [attachments.countByOwner(), performance.now()];
  const all = Array.from(owners.values(), (owner) => {
    const { caller, address, held, refusals } = owner;
    return {
      ...{ caller, address, refusals, connections: held.connections, ...owner.counts.read(nowMs) },
      ...{ sessions: admitted.get(owner) ?? 0, attachedSessions: attached.get(owner) ?? 0 },
      ...{ watches: held.watches + owner.zookeeperWatches, memoryBytes: held.memoryBytes + held.bufferedBytes },
    };
  });
  const totals = CURRENT.map((figure) => all.reduce((sum, usage) => sum + usage[figure], 0) || 1);
  return all
    .map((usage) => ({ usage, share: Math.max(...CURRENT.map((figure, at) => usage[figure] / totals[at]!)) }))
    .filter(({ usage, share }) => share + usage.requests + usage.refusals > 0)
    .sort((a, b) => b.share - a.share || b.usage.requests - a.usage.requests)
    .map(({ usage }) => usage);
}
