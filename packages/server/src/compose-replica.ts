import { randomInt } from 'node:crypto';
import { ConsensusNode, type LogStore, type StateMachine } from '@zkl/consensus';
import { ChangeHistory, ZnodeStateMachine, type Result } from '@zkl/state-machine';
import { LEVEL_MAX } from '@zkl/wire';
import { backupPages } from './backup/backup-pages.js';
import { BackupSender } from './backup/backup-sender.js';
import type { LeaderDuty } from './coordination/coordination.js';
import { composeIdentity } from './replica/identity/compose-identity.js';
import type { ClusterIdentity } from './replica/identity/cluster-identity.js';
import { isReceived, isRestored } from './replica/identity/restored-cluster.js';
import { composeLevels, connectLevels, withLevels } from './replica/levels/compose-levels.js';
import type { FeatureLevels } from './replica/levels/feature-levels.js';
import type { Logger } from './base/logger.js';
import type { ServerOptions } from './options/resolve-options.js';
import type { HandshakeHooks } from './peer/handshake.js';
import type { PeerSecurity } from './peer/peer-security.js';
import { TcpPeerTransport } from './peer/tcp-peer-transport.js';
import { DigestedState } from './replica/digests/digested-state.js';
import { addressesOf, clockOf, type ServerDependencies } from './server-dependencies.js';

/** One server's copy of the state: the log, the machine that applies it, and the links by which it stays the same as the others. */
export interface Replica {
  readonly state: ZnodeStateMachine;
  /** Of the changes of znodes, for watches. */
  readonly history: ChangeHistory;
  readonly digested: DigestedState;
  readonly transport: TcpPeerTransport;
  readonly node: ConsensusNode<Result>;
  readonly keeper: ClusterIdentity;
  readonly levels: FeatureLevels;
  readonly backups: BackupSender;
  readonly duties: readonly LeaderDuty[];
}

/** Puts the replica together. Nothing runs yet. */
export function composeReplica(
  options: ServerOptions,
  logger: Logger,
  around: {
    readonly logStore: LogStore;
    readonly dependencies: ServerDependencies;
    readonly security: PeerSecurity;
    readonly isEnforcing: () => boolean;
    readonly onFatal: (error: Error) => void;
  },
): Replica {
  const { logStore, dependencies, onFatal } = around;
  const { history, state } = stateOf(options);
  const digested = new DigestedState(state);
  const { levelMax = LEVEL_MAX } = dependencies;
  const own = { options, logger, logStore, state, levelMax, node: () => node, transport: () => transport };
  const past = composeIdentity({
    ...own,
    delays: dependencies.bounds?.identity,
    aroundUuidAssigner: dependencies.aroundUuidAssigner,
    onEnd: onFatal,
  });
  const { keeper } = past;
  const levels = composeLevels({ ...own, isEnforcing: around.isEnforcing });
  const transport = createTransport(options, logger, around, withLevels(keeper, levels));
  past.connect(transport);
  connectLevels(levels, transport);
  digested.beforeRestore = () => levels.recall();
  digested.afterRestore = () => levels.checkRoom();
  const machine = dependencies.aroundState?.(digested, state) ?? digested;
  const node = createNode(options, { logStore, dependencies, transport, state: machine, keeper, levels, onFatal });
  const backups = new BackupSender((isFresh) => backupPages({ options, state, node }, isFresh), logger);
  return { state, history, digested, transport, node, keeper, levels, backups, duties: [past.namer, levels] };
}

/** The replicated state, empty, and the history of its changes. */
function stateOf({ limits }: ServerOptions): { readonly history: ChangeHistory; readonly state: ZnodeStateMachine } {
  const { valueBytesMax, sessionsMax, historyChangesMax, historyBytesMax } = limits;
  const history = new ChangeHistory({ changesMax: historyChangesMax, bytesMax: historyBytesMax });
  const hashSeed = randomInt(2 ** 32);
  return { history, state: new ZnodeStateMachine({ limits: { valueBytesMax, sessionsMax }, hashSeed, history }) };
}

function createTransport(
  options: ServerOptions,
  logger: Logger,
  { dependencies, security }: { dependencies: ServerDependencies; security: PeerSecurity },
  hooks: HandshakeHooks,
): TcpPeerTransport {
  return new TcpPeerTransport({
    id: options.serverId,
    clusterId: options.clusterId,
    members: addressesOf(dependencies, options.members),
    secret: options.peerSecret,
    security,
    versions: dependencies.peerVersions,
    limits: dependencies.bounds?.peers,
    logger,
    hooks,
  });
}

function createNode(
  options: ServerOptions,
  parts: {
    logStore: LogStore;
    dependencies: ServerDependencies;
    transport: TcpPeerTransport;
    state: StateMachine<Result>;
    keeper: ClusterIdentity;
    levels: FeatureLevels;
    onFatal: (error: Error) => void;
  },
): ConsensusNode<Result> {
  const { blockBytesMax, pendingBytesMax, snapshotEveryBytes, snapshotBytesPerSecond } = options.limits;
  const { tickMs, heartbeatMs, electionTimeoutMs } = options.timing;
  return new ConsensusNode<Result>({
    id: options.serverId,
    voters: [...options.members.keys()],
    logStore: parts.logStore,
    transport: parts.transport,
    stateMachine: parts.state,
    clock: clockOf(parts.dependencies),
    random: Math.random,
    timing: { tickMs, heartbeatMs, electionTimeoutMs },
    limits: { blockBytesMax, pendingBytesMax, snapshotEveryBytes, snapshotBytesPerSecond },
    emptyFolderVotes: options.initialClusterState === 'always' ? 'always' : 'auto',
    isReceived: (last) => isReceived(last, parts.logStore),
    isRestored,
    beforeVoting: (found) => {
      parts.levels.recall();
      return parts.keeper.beforeVoting(found);
    },
    firstWrite: () => parts.keeper.firstWrite(),
    onFatal: parts.onFatal,
  });
}
