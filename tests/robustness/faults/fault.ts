import type { ProcessCluster } from '@zkl/cli/cluster';
import type { Network } from '../network/network.ts';
import type { Random } from '../workload/random.ts';
import type { FaultInjector } from './fault-injector.ts';
import type { Trial } from './trial.ts';

export const FAULT_KINDS = ['network', 'disk', 'clock', 'process'] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** The cluster, network and workload that a fault is injected into. */
export interface FaultContext {
  readonly cluster: ProcessCluster;
  readonly network: Network;
  readonly injector: FaultInjector;
  readonly trial: Trial;
  readonly random: Random;
}

/**
 * A fault. `inject` causes it, waits, undoes it, and returns a description of what it did. No fault
 * destroys data on a majority of the servers.
 */
export interface Fault {
  readonly name: string;
  readonly kind: FaultKind;
  readonly inject: (context: FaultContext) => Promise<string>;
}

/** Waits for a leader, and returns its id. */
export async function leaderOf({ cluster }: FaultContext): Promise<number> {
  return (await cluster.leader()).id;
}

/** Picks the leader half of the time, and otherwise a random server. */
export async function pickServer(context: FaultContext): Promise<number> {
  const { random, cluster } = context;
  return random.below(2) === 0 ? leaderOf(context) : random.pick(cluster.members).id;
}

/** Picks a random server other than `id`. */
export function anotherThan({ random, cluster }: FaultContext, id: number): number {
  return random.pick(cluster.members.filter((member) => member.id !== id)).id;
}

/** Picks a random minority of the servers that includes `id`. */
export function minorityWith({ random, cluster }: FaultContext, id: number): number[] {
  const most = Math.max(1, Math.floor((cluster.members.length - 1) / 2));
  const size = 1 + random.below(most);
  const others = cluster.members.map((member) => member.id).filter((other) => other !== id);
  while (others.length >= size) others.splice(random.below(others.length), 1);
  return [id, ...others];
}
