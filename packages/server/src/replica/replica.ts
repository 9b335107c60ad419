/**
 * The replica layer keeps this server's copy of the cluster's state identical to the other copies.
 * Consensus orders the writes, and this layer guards what consensus takes for granted: that all
 * peers belong to the same cluster (`identity/`), that they understand the same commands
 * (`levels/`), and that applying the log gave them the same state (`digests/`). It also decides
 * which servers are members (`members/`).
 */
import type { ConsensusNode } from '@zkl/consensus';
import type { ChangeHistory, Result, ZnodeStateMachine } from '@zkl/state-machine';
import type { TcpPeerTransport } from '../peer/tcp-peer-transport.ts';
import type { ClusterView } from './cluster-view.ts';
import type { DigestedState } from './digests/digested-state-machine.ts';
import type { ClusterIdentity } from './identity/cluster-identity.ts';
import type { FeatureLevels } from './feature-levels/feature-levels.ts';
import type { LevelGate } from './feature-levels/level-gate.ts';
import type { MemberComponents } from './members/compose-members.ts';
import type { Membership } from './membership.ts';
import type { Protections } from './members/security-downgrade-guard.ts';

/** What the replica layer offers to the layers above it. */
export interface Replica {
  readonly membership: Membership;
  readonly members: MemberComponents;
  readonly state: ZnodeStateMachine;
  /** The recent changes of znodes, from which watches are served. */
  readonly history: ChangeHistory;
  readonly digested: DigestedState;
  readonly transport: TcpPeerTransport;
  readonly node: ConsensusNode<Result>;
  readonly view: ClusterView;
  readonly identity: ClusterIdentity;
  readonly protections: Protections;
  readonly levels: FeatureLevels;
  readonly levelGate: LevelGate;
  /** Why a new cluster is not ready yet, if so. Ask only a server that is otherwise ready. */
  readonly awaitsFirstLevel: () => string | undefined;
  /** Whether this server leads a new cluster that will support implicit containers in a moment. */
  readonly awaitsImplicitContainers: () => boolean;
  readonly leaderTasks: readonly LeaderTask[];
  /** The bytes of znode data that this server can hold: configured, or derived from its memory. */
  readonly dataBytesMax: () => number;
  /** Whether this server and the peers that it is connected to form a quorum. */
  readonly quorumReachable: () => boolean;
}

/** Background work that runs only on the leader. */
export interface LeaderTask {
  /** Called once this server leads and has applied everything that earlier leaders committed. */
  begin(): void;
  /** Called whenever this server is found not to lead, so also without a `begin` before it. */
  end(): void;
}
