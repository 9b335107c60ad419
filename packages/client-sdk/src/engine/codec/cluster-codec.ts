import {
  MemberRole,
  Role,
  type ListMembersResponse,
  type StatusResponse,
  type WhoAmIResponse,
} from '@zkl/protocol/lean';
import type { ClusterMembers, ServerInfo, ServerRole, ServerStatus } from '../../base/api/cluster-results.ts';
import type { Identity } from '../../base/api/credentials.ts';
import { historyText } from '../cluster/reported-identity.ts';

const ROLES = new Map<Role, ServerRole>([
  [Role.LOOKING, 'looking'],
  [Role.FOLLOWING, 'following'],
  [Role.LEADING, 'leading'],
]);

export function toServerRole(role: Role): ServerRole {
  return ROLES.get(role) ?? 'unknown';
}

export function toServerStatus(reply: StatusResponse, address: string): ServerStatus {
  return {
    clusterId: reply.clusterId,
    serverId: reply.serverId,
    address,
    role: toServerRole(reply.role),
    serving: reply.serving,
    epoch: reply.epoch,
    leaderId: reply.leaderId,
    lastLoggedZxid: reply.lastLoggedZxid,
    committedZxid: reply.committedZxid,
    appliedZxid: reply.appliedZxid,
    digest: reply.digest,
    digestZxid: reply.digestZxid,
    digests: reply.digests.map(({ zxid, digest }) => ({ zxid, digest })),
    peers: reply.peers.map((peer) => ({
      serverId: peer.serverId,
      connected: peer.connected,
      synced: peer.synced,
      durableZxid: peer.durableZxid,
      lagBytes: Number(peer.lagBytes),
    })),
    version: reply.version,
    uptimeMs: Number(reply.uptimeMs),
    znodes: Number(reply.znodes),
    snapshotZxid: reply.snapshotZxid,
    logBytes: Number(reply.logBytes),
    writesRefused: reply.writesRefused,
    notServing: reply.notServing,
    history: historyText(reply.history),
    parentHistory: historyText(reply.parentHistory),
    security: reply.security && fieldsOf(reply.security),
    clock: reply.nowMs
      ? { offsetMs: reply.nowMs - Date.now(), writesAheadMs: Math.max(0, reply.writeTimeMinMs - reply.nowMs) }
      : undefined,
  };
}

export function toClusterMembers(reply: ListMembersResponse): ClusterMembers {
  return {
    clusterId: reply.clusterId,
    members: reply.members.map(({ health, ...member }) => ({
      ...fieldsOf(member),
      role: member.role === MemberRole.OBSERVER ? 'observer' : 'voter',
      health: health && { counts: health.counts, lagBytes: Number(health.lagBytes), silentMs: Number(health.silentMs) },
    })),
    membersZxid: reply.membersZxid,
    changing: reply.changing,
    failuresTolerated: reply.failuresTolerated,
    leaderId: reply.leaderId,
    epoch: reply.epoch,
    serverId: reply.serverId,
    history: historyText(reply.history),
  };
}

export function toIdentity(reply: WhoAmIResponse): Identity {
  return { ...fieldsOf(reply), grants: reply.grants.map(fieldsOf) };
}

/** The fields of a protobuf message, as a plain object. */
export function fieldsOf<T extends { $typeName: string }>({ $typeName: _, ...fields }: T): Omit<T, '$typeName'> {
  return fields;
}

export function toServerInfo(reply: ListMembersResponse, address: string): ServerInfo {
  return { serverId: reply.serverId, address, leaderId: reply.leaderId, epoch: reply.epoch };
}
