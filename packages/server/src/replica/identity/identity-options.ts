import type { LogStore, NodeStatus, Remembered, ServerId } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { ServerError } from '../../base/server-error.js';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { PeerError } from '../../peer/peer-error.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import type { Membership } from '../membership.js';
import type { IdentityDelays } from './identity-delays.js';

/** What the keeper asks of its server. */
export interface ClusterIdentityOptions {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly logStore: LogStore;
  readonly membership: Membership;
  readonly state: ZnodeStateMachine;
  /** The highest level that this release knows. */
  readonly levelMax: number;
  readonly delays?: IdentityDelays | undefined;
  /** Of the node; undefined before it takes part. */
  readonly status: () => NodeStatus | undefined;
  readonly remembered: (server: ServerId) => Remembered | undefined;
  /** What was known of that server's promises was about another folder. */
  readonly forget: (server: ServerId) => void;
  readonly queryPeers: (timeoutMs: number) => Promise<ReadonlyMap<ServerId, HandshakeInfo>>;
  readonly disconnect: (from: ServerId, why: PeerError) => void;
  /** Whether this server gives a history its id. */
  readonly assignsUuid: () => boolean;
  /** This server does not belong here: its run ends. */
  readonly onFatal: (reason: ServerError) => void;
  /** Called with the reason when another cluster lists this server, and with undefined when that ends. */
  readonly onConflict: (reason: string | undefined) => void;
  /** This server has no data, and has found a restored history: see `RestoredCluster`. */
  readonly onRestored?: ((reason: string) => void) | undefined;
}
