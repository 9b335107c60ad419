import { rejected, type Failure } from '../base/failure.js';

/** The length of a cluster UUID. */
const UUID_BYTES = 16;

/**
 * The committed cluster UUID of a server's data. Clients send it so that they never mix up two
 * clusters.
 */
export interface ClusterUuids {
  readonly id: Uint8Array | undefined;
  /** The UUID of the cluster from whose data this one was restored. */
  readonly parent: Uint8Array | undefined;
}

/** The value for a server that has not learned its cluster UUID yet. */
export const NO_CLUSTER_UUID: ClusterUuids = { id: undefined, parent: undefined };

/**
 * Data written by release 0.1 has no UUID, so it could be another cluster's or a copy from before
 * the upgrade. A client that already knows a UUID must not be served from it.
 */
const UUID_UNKNOWN = rejected('NOT_SYNCED', {
  message:
    'The client expects a specific cluster UUID, but this server does not know its own yet. Retry in a moment, or try another server. If the data directories of all servers were replaced by copies, restart the client.',
});

/**
 * The error for a client that expects the cluster UUID `named`, or undefined if this server may
 * serve it. A client that sends no UUID is always served.
 */
export function uuidMismatchFailure(named: Uint8Array | undefined, { id }: ClusterUuids): Failure | undefined {
  if (named === undefined || named.byteLength === 0) return undefined;
  if (named.byteLength !== UUID_BYTES) {
    const message = `A cluster UUID has ${UUID_BYTES} bytes, not ${named.byteLength}.`;
    return rejected('BAD_ARGUMENTS', { message });
  }
  if (id === undefined) return UUID_UNKNOWN;
  if (sameUuid(named, id)) return undefined;
  const message = `The client expects cluster UUID ${hex(named)}, but this server has ${hex(id)}: it belongs to another cluster, or the cluster was restored. Check the client's server addresses.`;
  return rejected('OTHER_HISTORY', { message, history: id });
}

function sameUuid(one: Uint8Array, other: Uint8Array): boolean {
  return one.byteLength === other.byteLength && one.every((byte, at) => byte === other[at]);
}

function hex(id: Uint8Array): string {
  return Array.from(id, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
