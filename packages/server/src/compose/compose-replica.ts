import { randomInt } from 'node:crypto';
import { ConsensusNode, type NodeOptions } from '@zkl/consensus';
import { ChangeHistory, ZnodeStateMachine, type Result } from '@zkl/state-machine';
import { LEVEL_MAX } from '@zkl/wire';
import { dataLimitOf } from '../options/memory-warnings.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { TcpPeerTransport } from '../peer/tcp-peer-transport.ts';
import type { TcpPeerTransportOptions } from '../peer/transport-options.ts';
import { ClusterView } from '../replica/cluster-view.ts';
import { composeDigests } from '../replica/digests/compose-digests.ts';
import type { DigestChecker } from '../replica/digests/digest-checker.ts';
import { DigestedState } from '../replica/digests/digested-state-machine.ts';
import { Witness } from '../replica/digests/independent-state-flag.ts';
import { handshakeHooks } from '../replica/handshake-hooks.ts';
import type { ClusterIdentity } from '../replica/identity/cluster-identity.ts';
import { composeIdentity, composeUuidAssigner } from '../replica/identity/compose-identity.ts';
import { ForeignData } from '../replica/identity/foreign-data.ts';
import { composeLevels } from '../replica/feature-levels/compose-levels.ts';
import type { FeatureLevels } from '../replica/feature-levels/feature-levels.ts';
import { awaitsFirstLevel, awaitsImplicitContainers } from '../replica/feature-levels/first-level-readiness.ts';
import { LevelGate } from '../replica/feature-levels/level-gate.ts';
import { composeMembers, recallMembers, type MemberComponents } from '../replica/members/compose-members.ts';
import { Membership } from '../replica/membership.ts';
import { replayTargetOf } from '../replica/replay-target.ts';
import { Protections } from '../replica/members/security-downgrade-guard.ts';
import type { ReplicaCore } from '../replica/replica-core.ts';
import type { Replica } from '../replica/replica.ts';
import type { RunContext } from './server-context.ts';
import { addressesOf, transportOptionsOf } from './server-dependencies.ts';

/** A block changes about this many znodes at most, which takes about 5 ms. */
const BLOCK_CHANGES_MAX = 2_048;

/**
 * Builds the replica layer. Nothing runs until its node is started, so the transport, the node and
 * the view can be given functions that use the components that are built on them.
 */
export function composeReplica(context: RunContext): Replica {
  const { options, logger, logStore, dependencies } = context;
  const membership = new Membership(options.serverId, options.members);
  const { history, state } = createState(options);
  const digested = new DigestedState(state, dependencies.bounds?.keptStateBytesMax);
  const witness = new Witness(logStore);
  const dataBytesMax = dataLimitOf(options.limits, dependencies.isStandalone === true);
  const hooks = handshakeHooks(() => ({
    identity,
    foreign,
    protections,
    levels,
    digests,
    transport,
    incarnations: members.incarnations,
  }));
  const transport: TcpPeerTransport = createTransport(context, membership, { hooks, dataBytesMax });
  const node = new ConsensusNode<Result>({
    ...nodeOptionsOf(context),
    voters: membership.initialIds,
    joinsExisting: () => identity.mustNotBootstrap,
    mayAdmit: (id): boolean => members.incarnations.mayAdmit(id),
    reuseBuffers: true,
    work: {
      blockMax: dependencies.bounds?.blockChangesMax ?? BLOCK_CHANGES_MAX,
      of: (operation, max) => state.workOf(operation, max),
    },
    transport,
    stateMachine: dependencies.aroundState?.(digested, state) ?? digested,
    beforeVoting: async (found) => {
      recallMembers(core);
      levels.recall();
      witness.recall(found);
      const damage = await identity.beforeVoting(found);
      foreign.recall();
      const end = replayTargetOf(found);
      if (end !== undefined) node.whenApplied(end, () => view.onReplayed());
      return damage;
    },
    firstWrite: () => identity.firstWrite(),
  });
  const view = new ClusterView({
    // The UUID is the log's first write, so it is applied before any client write is answered.
    clusterUuids: () => ({ id: state.rules.historyId, parent: state.rules.parentId }),
    obstacle: () => identity.obstacle,
    leaderGraceMs: options.timing.leaderGraceMs,
  });

  const levelMax = dependencies.levelMax ?? LEVEL_MAX;
  const core: ReplicaCore = { options, logger, logStore, membership, state, transport, node, levelMax };
  const components: Components = composeComponents(context, core, { digested, witness, view, dataBytesMax });
  const { identity, foreign, protections, uuidAssigner, levels, digests, members } = components;
  const whyLevelRises = awaitsFirstLevel(core, levels);

  return {
    ...core,
    ...{ members, history, digested, view, identity, protections, levels, dataBytesMax },
    levelGate: new LevelGate({
      level: () => state.rules.level,
      members: () => levels.allMembers,
      isCurrent: () => view.ready,
      awaitsFirstLevel: () => whyLevelRises() !== undefined,
    }),
    leaderTasks: [uuidAssigner, levels, members.controller, members.incarnations],
    awaitsFirstLevel: whyLevelRises,
    awaitsImplicitContainers: awaitsImplicitContainers(core, levels),
    quorumReachable: () => membership.isQuorum((id) => id === options.serverId || transport.isConnected(id)),
  };
}

interface Components {
  readonly identity: ClusterIdentity;
  readonly foreign: ForeignData;
  readonly protections: Protections;
  readonly uuidAssigner: ReturnType<typeof composeUuidAssigner>;
  readonly levels: FeatureLevels;
  readonly digests: DigestChecker;
  readonly members: MemberComponents;
}

/** Builds the components that use the node and the transport, and subscribes them to both. */
function composeComponents(
  context: RunContext,
  core: ReplicaCore,
  parts: { digested: DigestedState; witness: Witness; view: ClusterView; dataBytesMax: () => number },
): Components {
  const { dependencies, onFatal } = context;
  const { digested, witness, view, dataBytesMax } = parts;
  const restartsAsExisting = dependencies.restartsAsExisting === true || dependencies.isForDevelopment === true;
  const identity: ClusterIdentity = composeIdentity(core, {
    restartsAsExisting,
    delays: dependencies.bounds?.identity,
    resync: context.resync,
    digests: () => digested.ring.points,
    onConflict: (reason) => view.withhold('conflict', reason),
    onFatal,
  });
  const foreign: ForeignData = new ForeignData(core, identity, view);
  const isEnforcing = (): boolean => context.accessControl.status.enforced;
  const protections: Protections = new Protections(core, view, isEnforcing);
  const uuidAssigner = composeUuidAssigner(core, identity);
  const levels: FeatureLevels = composeLevels(core, onFatal);
  const digests: DigestChecker = composeDigests(core, {
    ring: digested.ring,
    witness: dependencies.aroundWitness?.(witness) ?? witness,
    memory: context.stateMemory,
    onDiverged: (epoch) => view.diverge(epoch),
    resync: context.resync,
  });
  const members: MemberComponents = composeMembers(core, {
    identity,
    foreign,
    levels,
    protections,
    view,
    memory: context.announcement,
    resync: context.resync,
    agreeing: () => digests.agreeing,
    restartsAsExisting,
    onFatal,
    dataBytesMax,
  });
  core.transport.on('ping', () => {
    identity.onPing();
    digests.onPing();
    members.reports.onPing();
  });
  // The identity comes first, because later observers read the cluster UUID.
  for (const observer of [identity, levels, digests]) digested.observe(observer);
  return { identity, foreign, protections, uuidAssigner, levels, digests, members };
}

/** The options of the consensus node that depend on no other component. */
function nodeOptionsOf({
  options,
  logStore,
  loopStalls,
  dependencies,
  onFatal,
}: RunContext): Omit<NodeOptions<Result>, 'voters' | 'transport' | 'stateMachine'> {
  const { tickMs, heartbeatMs, electionTimeoutMs } = options.timing;
  const { blockBytesMax, pendingBytesMax, snapshotEveryBytes, snapshotBytesPerSecond } = options.limits;
  return {
    id: options.serverId,
    logStore,
    clock: loopStalls.observingClock(),
    random: Math.random,
    timing: { tickMs, heartbeatMs, electionTimeoutMs },
    limits: {
      blockBytesMax,
      pendingBytesMax,
      snapshotEveryBytes,
      snapshotBytesPerSecond,
      ...dependencies.bounds?.node,
    },
    emptyFolderVotes: options.initialClusterState === 'always' ? 'always' : 'auto',
    onFatal,
  };
}

function createState({ limits }: ServerOptions): Pick<Replica, 'history' | 'state'> {
  const { valueBytesMax, sessionsMax, historyChangesMax, historyBytesMax } = limits;
  const history = new ChangeHistory({ changesMax: historyChangesMax, bytesMax: historyBytesMax });
  const hashSeed = randomInt(2 ** 32);
  return { history, state: new ZnodeStateMachine({ limits: { valueBytesMax, sessionsMax }, hashSeed, history }) };
}

function createTransport(
  { options, logger, dependencies, peerSecurity }: RunContext,
  membership: Membership,
  handshake: Pick<TcpPeerTransportOptions, 'hooks' | 'dataBytesMax'>,
): TcpPeerTransport {
  const transport = new TcpPeerTransport({
    ...handshake,
    ...transportOptionsOf(dependencies, options),
    members: addressesOf(dependencies, membership.members),
    security: peerSecurity,
    logger,
  });
  membership.onChange(() => transport.setMembers(addressesOf(dependencies, membership.members), membership.zxid));
  return transport;
}
