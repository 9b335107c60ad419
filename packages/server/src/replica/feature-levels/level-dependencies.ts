import type { LogStore, ServerId } from '@zkl/consensus';
import type { ClusterRules, RecalledRules } from '@zkl/state-machine';
import type { ClusterLimits } from '@zkl/wire';
import type { Logger } from '../../base/logging/logger.ts';
import type { Membership } from '../membership.ts';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';

/** The part of a peer's handshake info that concerns feature levels. */
export type PeerLevelInfo = Pick<
  HandshakeInfo,
  'logRecovered' | 'release' | 'levelMax' | 'levelPrepared' | 'levelPlan' | 'valueBytesPossible' | 'limits'
>;

/** What `FeatureLevels` needs from the rest of the server. */
export interface FeatureLevelsDependencies {
  readonly membership: Pick<Membership, 'selfId' | 'peers'>;
  readonly levelMax: number;
  /**
   * The rollback window: how long all members must have supported the next feature level before it
   * is raised automatically.
   */
  readonly delayMs: number;
  /**
   * The limits in this server's options. From feature level 1 on they only initialize a new
   * cluster.
   */
  readonly options: ClusterLimits;
  /**
   * Names the options that must be raised for this server to handle values of this size. Undefined
   * if they suffice.
   */
  readonly limitsToRaise: (valueBytes: number) => string | undefined;
  readonly state: {
    readonly rules: ClusterRules;
    readonly firstLimits: ClusterLimits;
    recall(known: RecalledRules): void;
  };
  readonly store: Pick<LogStore, 'format' | 'raiseFormat' | 'notes' | 'note'>;
  readonly isConnected: (server: ServerId) => boolean;
  /** Whether a connected member does not count towards this leader's quorums yet. */
  readonly hasRecovering: () => boolean;
  readonly sendPrepare: (server: ServerId, level: number) => void;
  readonly sendPrepared: (server: ServerId, level: number) => void;
  /**
   * Calls back once all earlier commits are applied here, or with the reason why that cannot be
   * confirmed.
   */
  readonly readBarrier: (done: (refusal: unknown) => void) => void;
  readonly propose: (operation: Uint8Array, done: () => void) => void;
  /** Stops the server. */
  readonly onFatal: (error: Error) => void;
  readonly logger: Logger;
}
