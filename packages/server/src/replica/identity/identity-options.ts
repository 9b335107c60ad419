import type { ConsensusNode, NodeStatus } from '@zkl/consensus';
import type { ServerError } from '../../base/errors/server-error.ts';
import type { StatePoint } from '../../peer/messages/digest-codec.ts';
import type { TcpPeerTransport } from '../../peer/tcp-peer-transport.ts';
import type { ReplicaCore } from '../replica-core.ts';
import type { ResyncOptions } from '../resync.ts';
import type { IdentityDelays } from './mismatch-delays.ts';

/** What `ClusterIdentity` needs from the rest of the server. */
export interface ClusterIdentityOptions extends Omit<ReplicaCore, 'node' | 'transport'> {
  /** Recent digests of the state, oldest first. */
  readonly digests: () => readonly StatePoint[];
  /** The launcher sets `initialClusterState: existing` at the next start. Default: false. */
  readonly restartsAsExisting?: boolean;
  readonly delays?: IdentityDelays | undefined;
  /** The consensus node's status. Undefined until the node takes part in elections. */
  readonly status: () => NodeStatus | undefined;
  readonly node: Pick<ConsensusNode<unknown>, 'remembered' | 'forget'>;
  readonly transport: Pick<TcpPeerTransport, 'queryPeers' | 'admits' | 'redialMaxMs' | 'disconnect' | 'isConnected'>;
  /** Restarts this server's layers, because its directory has turned out to be an older copy. */
  readonly resync: (options: ResyncOptions) => void;
  /** Stops the server, because it does not belong to the cluster that its peers form. */
  readonly onFatal: (reason: ServerError) => void;
  /**
   * Called with the reason when another cluster lists this server, and with undefined when that
   * ends.
   */
  readonly onConflict: (reason: string | undefined) => void;
}
