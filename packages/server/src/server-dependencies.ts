import { isIP, type Socket } from 'node:net';
import { systemClock, type Clock, type LogStore, type StateMachine } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import type { Telemetry } from '@zkl/wire';
import type { UuidAssignerDependencies } from './replica/identity/uuid-assigner.js';
import type { RpcCalls } from './api/rpc/rpc-calls.js';
import type { Logger } from './base/logger.js';
import type { MemberAddress, Members } from './options/members.js';
import type { ServerOptions } from './options/resolve-options.js';
import type { PeerAddress } from './peer/dial.js';
import type { VersionRange } from './peer/handshake-codec.js';
import { memberLookup } from './peer/member-lookup.js';
import type { OnePortOptions } from './api/port/one-port.js';
import type { ServerBounds } from './coordination/server-bounds.js';

/**
 * What a server has around it: its clock, its disk and its network. The machine's own, but for
 * tests that take the place of these.
 */
export interface ServerDependencies {
  /** Default: the machine's. */
  readonly clock?: Clock | undefined;
  /** Where the log is kept. Default: the data folder. */
  readonly openStore?: (() => Promise<LogStore>) | undefined;
  /** Takes the place of the port. Default: TCP. */
  readonly listen?: OnePortOptions['listen'];
  /**
   * True: a host that is no address of this machine is waited for, as a process that starts with
   * its machine should. Default: it is an error.
   */
  readonly waitForAddress?: boolean | undefined;
  /** Is given what stops the server while it waits so, and undefined when the wait is over. */
  readonly onAddressWait?: ((stop: (() => Promise<void>) | undefined) => void) | undefined;
  /** Connects to another server. The socket emits `connect` or `error`. Default: TCP. */
  readonly connect?: ((address: MemberAddress) => Socket) | undefined;
  /** The versions of the peer protocol that it speaks: another release's. Default: this one's. */
  readonly peerVersions?: VersionRange | undefined;
  /** The highest level that it knows: another release's. Default: this one's. */
  readonly levelMax?: number | undefined;
  /**
   * Stands between the one that gives an old history its id and what it knows of the other servers.
   */
  readonly aroundUuidAssigner?: ((known: UuidAssignerDependencies) => UuidAssignerDependencies) | undefined;
  /** Is given what serves calls that come as whole messages, as HTTP/2 gives them elsewhere. */
  readonly onCalls?: ((calls: RpcCalls) => void) | undefined;
  /**
   * Stands between the node and its state machine: what is applied is seen here. `state` is what
   * `machine` drives.
   */
  readonly aroundState?:
    ((machine: StateMachine<Result>, state: ZnodeStateMachine) => StateMachine<Result>) | undefined;
  /**
   * The settled options, as they are to be: beyond their bounds, so that little data reaches what
   * much data does elsewhere.
   */
  readonly settle?: ((options: ServerOptions) => ServerOptions) | undefined;
  /** Where spans and metrics go. Default: nowhere. */
  readonly telemetry?: Telemetry | undefined;
  /** How often watched files are read, in milliseconds. Default: every 10 s. */
  readonly reloadEveryMs?: number | undefined;
  /** What may wait within the server. Default: as for everybody. */
  readonly bounds?: Partial<ServerBounds> | undefined;
}

/** The clock of a server. */
export function clockOf({ clock }: ServerDependencies): Clock {
  return clock ?? systemClock;
}

/** The log of a server, locked and not yet recovered. Rejects when the folder cannot be had. */
export function openStoreOf(
  { openStore }: ServerDependencies,
  options: ServerOptions,
  logger: Logger,
  onSynced?: (durationMs: number) => void,
): Promise<LogStore> {
  if (openStore !== undefined) return openStore();
  return openDataFolder(options.dataFolder, {
    serverId: options.serverId,
    clusterId: options.clusterId,
    segmentBytes: options.limits.logSegmentBytes,
    logRetainedBytes: options.limits.logRetainedBytes,
    onSynced,
    onNotice: (notice) => logger.warn({ event: 'log_recovered', notice }, notice),
    onUnguarded: (notice) => logger.warn({ event: 'folder_unguarded', notice }, notice),
  });
}

/** The members, and how they are reached. */
export function addressesOf({ connect }: ServerDependencies, members: Members): ReadonlyMap<number, PeerAddress> {
  const reached = (address: MemberAddress): PeerAddress => {
    if (connect !== undefined) return { ...address, connect: () => connect(address) };
    return isIP(address.host) === 0 ? { ...address, lookup: memberLookup() } : address;
  };
  return new Map([...members].map(([id, address]) => [id, reached(address)]));
}
