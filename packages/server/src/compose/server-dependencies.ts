import { isIP, type Socket } from 'node:net';
import { systemClock, type Clock, type LogStore, type ServerId, type StateMachine, type Zxid } from '@zkl/consensus';
import { openDataFolder, readServerId } from '@zkl/log-store';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import type { Telemetry } from '@zkl/wire';
import type { DigestCheckerDependencies } from '../replica/digests/digest-checker.ts';
import type { AdminSource } from '../api/admin/admin-port.ts';
import type { RpcCalls } from '../api/rpc/rpc-call-dispatch.ts';
import type { ZooKeeperModule } from '../api/zookeeper/zookeeper-port.ts';
import type { Logger } from '../base/logging/logger.ts';
import type { MemberAddress, Members } from '../options/parse-member-addresses.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import type { PeerAddress } from '../peer/connection/dial.ts';
import { memberLookup } from '../peer/connection/member-lookup.ts';
import type { TcpPeerTransportOptions } from '../peer/transport-options.ts';
import type { SharedPortOptions } from '../api/port/shared-port.ts';
import type { ServerBounds } from '../coordination/internal-tuning-limits.ts';

type WitnessUse = DigestCheckerDependencies['witness'];

/**
 * The server's environment: clock, disk and network. Production uses the defaults; tests and the
 * simulator replace them.
 */
export interface ServerDependencies {
  /** The source of time and timers for consensus. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Opens the store for the log. Default: files in the data directory. */
  readonly openStore?: ((serverId: ServerId) => Promise<LogStore>) | undefined;
  /** The server id that the store of `openStore` belongs to. Default: none. */
  readonly storedServerId?: (() => Promise<ServerId | undefined>) | undefined;
  /** Replaces the listening socket. Default: TCP. */
  readonly listen?: SharedPortOptions['listen'];
  /**
   * If `host` is not an address of this machine yet, retry until it is, and likewise try to join
   * without a time limit. A service that starts at boot needs this. Default: fail.
   */
  readonly waitForAddress?: boolean | undefined;
  /**
   * Called with a function that stops the server when it starts waiting for its address or its id,
   * and with undefined when the wait ends. This lets a signal handler interrupt the wait.
   */
  readonly onAddressWait?: ((stop: (() => Promise<void>) | undefined) => void) | undefined;
  /** Connects to another server. The socket emits `connect` or `error`. Default: TCP. */
  readonly connect?: ((address: MemberAddress) => Socket) | undefined;
  /**
   * The highest supported feature level, for imitating another release. Default: this release's.
   */
  readonly levelMax?: number | undefined;
  /** Wraps the server's `Witness`, so that the simulator can observe it or plant a bug there. */
  readonly aroundWitness?: ((witness: WitnessUse) => WitnessUse) | undefined;
  /** Receives the dispatcher of RPCs, so that the simulator can make calls without HTTP/2. */
  readonly onCalls?: ((calls: RpcCalls) => void) | undefined;
  /** Receives the leader's session deadlines, which the simulator compares with the holders'. */
  readonly onDeadlines?: ((expiresInMs: (session: Zxid) => number | undefined) => void) | undefined;
  /** Receives what `/readyz` responds from, for a server without an admin port. */
  readonly onAdmin?: ((admin: AdminSource) => void) | undefined;
  /**
   * Wraps the state machine that the consensus node drives, so that a test can observe or corrupt
   * what is applied. `state` is the znode tree behind `machine`.
   */
  readonly aroundState?:
    | ((machine: StateMachine<Result>, state: ZnodeStateMachine) => StateMachine<Result>)
    | undefined;
  /**
   * Changes the options after validation. The simulator sets limits below their allowed minimum, so
   * that small workloads reach them.
   */
  readonly settle?: ((options: ServerOptions) => ServerOptions) | undefined;
  /** `@zkl/zookeeper`, for the simulator, which cannot wait for an import. Default: imported. */
  readonly zookeeper?: ZooKeeperModule | undefined;
  /** The OpenTelemetry tracer and meter. Default: none. */
  readonly telemetry?: Telemetry | undefined;
  /**
   * The server belongs to a local or a test cluster, whose tool chooses `initialClusterState` at
   * each start. It implies `restartsAsExisting`. Default: false.
   */
  readonly isForDevelopment?: boolean | undefined;
  /**
   * The launcher gives this server `initialClusterState: existing` once the cluster has grown.
   * The only initial member may then admit others without a restart. Default: false.
   */
  readonly restartsAsExisting?: boolean | undefined;
  /** No application shares the server's memory. Default: false. */
  readonly isStandalone?: boolean | undefined;
  /** Overrides internal queue limits and delays. Default: the production values. */
  readonly bounds?: Partial<ServerBounds> | undefined;
}

/** The clock that the consensus node uses. */
export function clockOf({ clock }: ServerDependencies): Clock {
  return clock ?? systemClock;
}

/**
 * Opens and locks the log store, without recovering it yet. Rejects if the data directory is in use
 * or unusable.
 */
export function openStoreOf(
  { openStore }: ServerDependencies,
  options: ServerOptions,
  logger: Logger,
  onSynced?: (durationMs: number) => void,
): Promise<LogStore> {
  if (openStore !== undefined) return openStore(options.serverId);
  return openDataFolder(options.dataFolder, {
    serverId: options.serverId,
    clusterId: options.clusterId,
    segmentBytes: options.limits.logSegmentBytes,
    logRetainedBytes: options.limits.logRetainedBytes,
    reuseBuffers: true,
    onSynced,
    onNotice: (notice) => logger.warn({ event: 'log_recovered', notice }, notice),
    onUnguarded: (notice) => logger.warn({ event: 'folder_unguarded', notice }, notice),
  });
}

/** The server id in the data directory, if it has one. Rejects if the directory is unusable. */
export async function storedServerIdOf(
  { storedServerId, openStore }: ServerDependencies,
  options: ServerOptions,
): Promise<ServerId | undefined> {
  return (storedServerId ?? openStore) === undefined ? readServerId(options.dataFolder) : storedServerId?.();
}

/** Adds to each member's address the means to connect. */
export function addressesOf(dependencies: ServerDependencies, members: Members): ReadonlyMap<number, PeerAddress> {
  return new Map([...members].map(([id, address]) => [id, reach(dependencies, address)]));
}

/** The options of a peer transport that follow from the server's options and its environment. */
export function transportOptionsOf(
  dependencies: ServerDependencies,
  options: ServerOptions,
): Omit<TcpPeerTransportOptions, 'members' | 'logger'> {
  return {
    id: options.serverId,
    clusterId: options.clusterId,
    configured: addressesOf(dependencies, options.members),
    acceptsNewMembers: options.acceptsNewMembers,
    reach: (address) => reach(dependencies, address),
    secret: options.peerSecret,
    limits: dependencies.bounds?.peers,
  };
}

/** Adds a test's socket factory or a DNS lookup to an address. */
function reach({ connect }: ServerDependencies, address: MemberAddress): PeerAddress {
  if (connect !== undefined) return { ...address, connect: () => connect(address) };
  return isIP(address.host) === 0 ? { ...address, lookup: memberLookup() } : address;
}
