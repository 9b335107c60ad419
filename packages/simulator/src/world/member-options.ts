import type { ServerId } from '@zkl/consensus';
import type { CreateServerOptions } from '@zkl/server/testing';
import { addressOf, sharedOptions } from './common-server-options.ts';

/** How the operator has configured the server on one machine. */
export interface Placement {
  /** The server's id in `members`. Undefined if it gets its id by joining. */
  readonly initialId: ServerId | undefined;
  readonly isObserver: boolean;
  /** Whether the server must not bootstrap a cluster, which operators set after a lost disk. */
  readonly isExisting: boolean;
  /** The option `join`. Without it, the server finds the cluster through `members`. */
  readonly join: readonly string[] | undefined;
}

/** The member options of the server on `machine`. `initial` is the number of initial members. */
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
