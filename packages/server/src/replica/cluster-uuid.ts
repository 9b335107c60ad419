import { HISTORY_ID_BYTES } from '@zkl/wire';
import { rejected, type Failure } from '../base/errors/request-failure.ts';
import { hexOf } from './generate-ids.ts';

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
 * Data of 0.1 has no UUID, so it could be another cluster's or a copy from before the upgrade. A
 * client that already knows a UUID must not be served from it.
 */
const UUID_UNKNOWN = rejected('NOT_SYNCED', {
  message:
    'The client expects a specific cluster UUID, but this server does not know its own yet. Retry in a moment, or try another server. If the data directories of all servers were replaced by copies, restart the client.',
});

/**
 * The error for a client that expects the cluster UUID `named`, or undefined if this server may
 * serve it. A client that sends no UUID is always served.
 *
 * @param unknown - Returns the error for a server without a UUID, if there is a better explanation.
 */
export function uuidMismatchFailure(
  named: Uint8Array | undefined,
  { id }: ClusterUuids,
  unknown?: () => Failure | undefined,
): Failure | undefined {
  if (named === undefined || named.byteLength === 0) return undefined;
  if (named.byteLength !== HISTORY_ID_BYTES) {
    const message = `A cluster UUID has ${HISTORY_ID_BYTES} bytes, not ${named.byteLength}.`;
    return rejected('BAD_ARGUMENTS', { message });
  }
  if (id === undefined) return unknown?.() ?? UUID_UNKNOWN;
  if (Buffer.compare(named, id) === 0) return undefined;
  const message = `The client expects cluster UUID ${hexOf(named)}, but this server has ${hexOf(id)}: it belongs to another cluster, or the cluster was restored. Check the client's server addresses.`;
  return rejected('OTHER_HISTORY', { message, history: id });
}
