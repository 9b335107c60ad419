import type { EpochMark, Remembered, ServerId, Zxid } from '@zkl/consensus';
import type { LevelPlan, ClusterLimits } from '@zkl/wire';
import type { StatePoint } from './digest-codec.ts';

/**
 * What a server reports about itself in the peer handshake, so that both sides can check that they
 * belong to the same cluster. UUIDs and incarnations are hex strings.
 */
export interface HandshakeInfo {
  readonly release: string;
  /** The current feature level of the sender's state. */
  readonly level: number;
  /** The highest feature level that the sender's release supports. */
  readonly levelMax: number;
  /** The highest feature level that the sender's data directory is prepared for. */
  readonly levelPrepared: number;
  readonly levelPlan: LevelPlan;
  /** The largest znode value, in bytes, that the sender's configured limits can accommodate. */
  readonly valueBytesPossible: number;
  /** The server ids in the sender's member list, in ascending order. */
  readonly members: readonly ServerId[];
  /** The zxid of that member list. Undefined if the sender's log has none. */
  readonly membersZxid: Zxid | undefined;
  /** True if that member list is still the one that a restore wrote. */
  readonly isRestoring: boolean;
  /** True if the sender's options would let it bootstrap a cluster after it has lost its data. */
  readonly mayBootstrap: boolean;
  readonly address: string;
  /** The sender's address in its own member list. Empty if it has none, or is at level 0. */
  readonly listedAddress: string;
  /**
   * True if the sender only wants the receiver's handshake info, and will then close the
   * connection.
   */
  readonly isQuery: boolean;
  /**
   * False until the sender has recovered its log at startup. The fields that describe its data are
   * not valid before then.
   */
  readonly logRecovered: boolean;
  readonly serving: boolean;
  /** True if the sender's log is empty. */
  readonly empty: boolean;
  /** The epoch of the last leader that the sender synchronized with (ZAB's `currentEpoch`). */
  readonly currentEpoch: number;
  /** The zxid up to which the sender knows its log to be committed. */
  readonly committed: Zxid;
  /** The cluster UUID of the sender's data. Undefined until the UUID is committed. */
  readonly history: string | undefined;
  /** The UUID of the cluster from which the sender's cluster was restored, if any. */
  readonly parent: string | undefined;
  /** A cluster UUID that a leader has proposed, but that is not known to be committed. */
  readonly candidate: string | undefined;
  readonly epochs: readonly EpochMark[];
  /**
   * Recent digests of the sender's state, oldest first. Empty if the sender is prepared for feature
   * level 1.
   */
  readonly digests: readonly StatePoint[];
  readonly dataIncarnation: string;
  /** True if the sender may take over its id from another data incarnation. */
  readonly isRecovering?: boolean | undefined;
  /** The receiver's data incarnation in the sender's member list, if that has one. */
  readonly listedIncarnation?: string | undefined;
  /**
   * The epoch and zxid that the sender knows the receiver to have stored, and the incarnation of
   * the receiver's data directory at that time. The receiver uses this to detect that it has lost
   * data.
   */
  readonly remembered: (Remembered & { readonly dataIncarnation: string }) | undefined;
  /**
   * The limits with which the sender applies its log until the cluster reaches feature level 1.
   * From that level on, limits are part of the replicated state.
   */
  readonly limits: ClusterLimits;
  /** How the sender treats clients: see `Protections`. Undefined if it is no replica. */
  readonly protections?: string | undefined;
  /** The UUID of a cluster that was restored from the sender's, if the sender knows of one. */
  readonly supersededBy?: string | undefined;
}
