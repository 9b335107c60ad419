import type { ServerId } from '@zkl/consensus';
import type { CreateServerOptions } from '@zkl/server/testing';
import { addressOf, sharedOptions } from '../shared-options.js';

/** How the operator has configured the server on one machine. */
export interface Placement {
  /** The id in `members` that the server has. Undefined for a server that gets its id by joining. */
  readonly initialId: ServerId | undefined;
  readonly isObserver: boolean;
  /** Whether the server must not bootstrap a cluster, which operators set after a lost disk. */
  readonly isExisting: boolean;
  /** The option `join`. Without it, the server finds the cluster through `members`. */
  readonly join: readonly string[] | undefined;
}

/** The options that give the server on `machine` its place, in a cluster that began with `initial`. */
export function placementOptions(placement: Placement, machine: number, initial: number): CreateServerOptions {
  const { initialId, isObserver, isExisting, join } = placement;
  return {
    ...(initialId === undefined && join !== undefined ? {} : sharedOptions(initial, undefined)),
    ...(initialId === undefined ? {} : { serverId: initialId }),
    ...(join === undefined ? {} : { join }),
    ...(isExisting ? { initialClusterState: 'existing' } : {}),
    advertise: addressOf(machine),
    observer: isObserver,
  };
}
