import type { Client, ClusterMembers, ServerStatus } from '@zkl/client-sdk';
import type { ClusterFileMember } from '../state/cluster-file.ts';
import { addressOf } from './cluster-member-args.ts';
import { isRunning } from '../process/process-identity.ts';

/** The state of one server's process, and the status that the server reports. */
export interface MemberStatus {
  readonly id: number;
  readonly address: string;
  readonly pid: number | undefined;
  /** `stopped`: stopped on purpose, or never started. `dead`: the process exited unexpectedly. */
  readonly process: 'running' | 'stopped' | 'dead';
  /** Undefined if the server does not respond. */
  readonly status: ServerStatus | undefined;
  /** The member list according to this server; undefined if it does not report one. */
  readonly memberList?: ClusterMembers | undefined;
  /** Why the status request failed, if the process is running. */
  readonly error: string | undefined;
}

/**
 * Checks one server's process and requests its status. Never throws: a failure is part of the
 * result.
 */
export async function readMemberStatus(
  client: Client,
  member: ClusterFileMember,
  timeoutMs: number,
): Promise<MemberStatus> {
  const address = addressOf(member);
  const running = member.process !== null && (await isRunning(member.process));
  const base = { id: member.id, address, pid: member.process?.pid } as const;
  if (!running) {
    return { ...base, process: member.process ? 'dead' : 'stopped', status: undefined, error: undefined };
  }
  try {
    const status = await client.cluster.status({ endpoint: address, timeoutMs });
    if (status.serverId !== member.id)
      throw new Error(`a different server (id ${status.serverId}) is listening on ${address}`);
    const memberList = await client.cluster.members({ endpoint: address, timeoutMs }).catch(() => undefined);
    return { ...base, process: 'running', status, memberList, error: undefined };
  } catch (error) {
    return { ...base, process: 'running', status: undefined, error: (error as Error).message };
  }
}

/**
 * How far a server's applied state lags behind the highest committed zxid: a number of writes if
 * both are in the same epoch, otherwise a number of epochs.
 *
 * Servers report at different moments, so under load the earlier one seems to lag. A lag therefore
 * counts only as far as a single status confirms it: the server's own, or that of its leader.
 */
export function lagOf(
  status: ServerStatus,
  all: readonly ServerStatus[],
): { readonly writes: number } | { readonly epochs: number } {
  const furthest = all.reduce((most, { committedZxid }) => (committedZxid > most ? committedZxid : most), 0n);
  const epochs = Number((furthest >> 32n) - (status.appliedZxid >> 32n));
  if (epochs > 0) return { epochs };
  const confirmed = Math.max(Number(status.committedZxid - status.appliedZxid), unacknowledgedBy(status, all));
  return { writes: Math.max(0, Math.min(confirmed, Number(furthest - status.appliedZxid))) };
}

/** The number of committed writes that a server has not acknowledged; infinite if unknown. */
function unacknowledgedBy({ serverId, role, epoch }: ServerStatus, all: readonly ServerStatus[]): number {
  if (role === 'leading') return 0;
  const leader = all.find((each) => each.role === 'leading' && each.epoch === epoch);
  const peer = leader?.peers.find((each) => each.serverId === serverId);
  return leader && peer?.synced ? Number(leader.committedZxid - peer.durableZxid) : Infinity;
}
