import { create } from '@bufbuild/protobuf';
import type { NodeStatus, ServerId, Zxid } from '@zkl/consensus';
import { Role, StatusResponseSchema, type StatusResponse } from '@zkl/protocol';
import type { PolicyStatus } from '../../security/auth/policy-status.ts';
import type { ClusterUuids } from '../../replica/cluster-uuid.ts';
import type { StateVerdict } from '../../peer/messages/digest-codec.ts';
import type { DigestPoint } from '../../replica/digests/digest-ring.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';
import type { TlsStatus } from '../../security/tls/tls-status.ts';

/** This server's view of another member of the cluster. */
export interface PeerView {
  readonly id: ServerId;
  /** True if the peer connection currently works in both directions. */
  readonly connected: boolean;
  /**
   * True if the follower has synchronised with the leader. Only the leader knows `synced`,
   * `durable` and `lagBytes`; other servers report false, undefined and 0.
   */
  readonly synced: boolean;
  readonly durable: Zxid | undefined;
  readonly lagBytes: number;
}

/** The status that a server reports about itself. */
export interface ServerStatus extends Omit<NodeStatus, 'peers'> {
  readonly peers: readonly PeerView[];
  readonly tls: TlsStatus;
  /** True if a znode has a ZooKeeper ACL that anyone can bypass on this server. */
  readonly aclsUnprotected: boolean;
  readonly serverId: number;
  readonly clusterId: string;
  readonly version: string;
  readonly uptimeMs: number;
  /** The earliest time that the next write can get. 0 from feature level 6 on. */
  readonly writeTimeMinMs: number;
  readonly znodes: number;
  /**
   * Number of open sessions in the whole cluster. `sessionsAttached` counts those with a stream to
   * this server, and `watches` the watches on this server.
   */
  readonly sessions: number;
  readonly sessionsAttached: number;
  readonly watches: number;
  /**
   * Hash of the whole state at the zxid `applied`, as 16 hexadecimal digits. Healthy servers have
   * equal digests at equal zxids.
   */
  readonly digest: string;
  /** Recent state digests with their zxids, oldest first. */
  readonly digests: readonly DigestPoint[];
  /**
   * The cluster UUID of this server's data and, after a restore, that of the cluster it was
   * restored from.
   */
  readonly history: ClusterUuids;
  /** Why the server is not serving clients, or `''` if it is serving or knows no reason. */
  readonly notServing: string;
  /**
   * The result of `/readyz`: the server serves clients, and counts towards a quorum or could take
   * over a vote. Use it for a readiness probe, and wait for it before you stop another server.
   */
  readonly ready: boolean;
  /** Why the server is not ready, or `''` if it is. */
  readonly notReady: string;
  /**
   * The result of the leader's latest comparison of this server's state digest with those of the
   * other servers.
   */
  readonly stateVerdict: StateVerdict;
  readonly policy: PolicyStatus;
  /** The configuration files, such as `policy`, that changed on disk but could not be reloaded. */
  readonly reloadsFailed: readonly string[];
}

/** Dependencies of ClusterService. */
export interface ClusterServiceDependencies {
  readonly status: () => ServerStatus;
}

export const ROLES = { looking: Role.LOOKING, following: Role.FOLLOWING, leading: Role.LEADING } as const;

export function statusToProto(status: ServerStatus): StatusResponse {
  return create(StatusResponseSchema, {
    clusterId: status.clusterId,
    serverId: status.serverId,
    role: ROLES[status.role],
    serving: status.serving,
    epoch: status.epoch,
    leaderId: status.leader ?? 0,
    lastLoggedZxid: zxidToBigint(status.lastLogged),
    committedZxid: zxidToBigint(status.committed),
    appliedZxid: zxidToBigint(status.applied),
    digest: status.digest,
    digestZxid: zxidToBigint(status.applied),
    digests: status.digests.map(({ zxid, digest }) => ({ zxid: zxidToBigint(zxid), digest })),
    peers: status.peers.map((peer) => ({
      serverId: peer.id,
      connected: peer.connected,
      synced: peer.synced,
      durableZxid: peer.durable === undefined ? 0n : zxidToBigint(peer.durable),
      lagBytes: BigInt(peer.lagBytes),
    })),
    version: status.version,
    uptimeMs: BigInt(Math.round(status.uptimeMs)),
    nowMs: Date.now(),
    writeTimeMinMs: status.writeTimeMinMs,
    znodes: BigInt(status.znodes),
    sessions: status.sessions,
    sessionsAttached: status.sessionsAttached,
    watches: status.watches,
    snapshotZxid: status.snapshotZxid === undefined ? 0n : zxidToBigint(status.snapshotZxid),
    logBytes: BigInt(status.logBytes),
    writesRefused: status.writesRefused ?? '',
    notServing: status.notServing,
    security: {
      policyDigest: status.policy.digest,
      policyEnforced: status.policy.enforced,
      openToEverybody: status.policy.openToEverybody,
      aclsUnprotected: status.aclsUnprotected,
      reloadsFailed: [...status.reloadsFailed],
      certificateExpiresAtMs: status.tls.expiresAtMs ?? 0,
      certificateRefused: status.tls.isRefusedByPeers === true,
      tlsMode: status.tls.mode,
      clearTextClients: status.tls.clearText.clients,
      clearTextFrom: [...status.tls.clearText.from],
    },
    ...historyToProto(status.history),
  });
}

/** The cluster UUID fields of a response that has no header. */
export function historyToProto({ id, parent }: ClusterUuids): { history?: Uint8Array; parentHistory?: Uint8Array } {
  return { ...(id && { history: id }), ...(parent && { parentHistory: parent }) };
}
