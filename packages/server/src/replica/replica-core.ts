import type { ConsensusNode, LogStore } from '@zkl/consensus';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import type { Logger } from '../base/logging/logger.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import type { TcpPeerTransport } from '../peer/tcp-peer-transport.ts';
import type { Membership } from './membership.ts';

/** The replicated log and its state: what `identity/`, `levels/` and `digests/` are built on. */
export interface ReplicaCore {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly logStore: LogStore;
  readonly membership: Membership;
  readonly state: ZnodeStateMachine;
  readonly transport: TcpPeerTransport;
  readonly node: ConsensusNode<Result>;
  /** The highest feature level that this server supports. */
  readonly levelMax: number;
}
