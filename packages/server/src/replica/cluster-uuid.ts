import { rejected, type Failure } from '../base/failure.js';

/** Bytes of the id of a history. */
const HISTORY_BYTES = 16;

/** The history that a server's data are of, as far as that is committed. */
export interface ClusterUuids {
  readonly id: Uint8Array | undefined;
  /** The history that this one began as a copy of. */
  readonly parent: Uint8Array | undefined;
}

/** Of a server that knows none yet. */
export const NO_CLUSTER_UUID: ClusterUuids = { id: undefined, parent: undefined };

/**
 * A folder of release 0.1 gives no name to its data. It may be of another cluster, or a copy from
 * before the upgrade: a client that went on there would take other data for its own.
 */
const NAMELESS = rejected('NOT_SYNCED', {
  message:
    'The client knows a history, and this server does not know yet which one its data are of: try again in a moment, or try another server. If the data of all servers were replaced by copies, restart the client.',
});

/**
 * Why a client that names this history is not served by a server of `own`; undefined when it is.
 * Who names none is served by each.
 */
export function uuidMismatchFailure(named: Uint8Array | undefined, { id }: ClusterUuids): Failure | undefined {
  if (named === undefined || named.byteLength === 0) return undefined;
  if (named.byteLength !== HISTORY_BYTES) {
    const message = `A history has an id of ${HISTORY_BYTES} bytes, and not ${named.byteLength}.`;
    return rejected('BAD_ARGUMENTS', { message });
  }
  if (id === undefined) return NAMELESS;
  if (sameHistory(named, id)) return undefined;
  const message = `The client knows history ${hex(named)}, and this server serves ${hex(id)}, of another cluster or a later one: see what serves there.`;
  return rejected('OTHER_HISTORY', { message, history: id });
}

function sameHistory(one: Uint8Array, other: Uint8Array): boolean {
  return one.byteLength === other.byteLength && one.every((byte, at) => byte === other[at]);
}

function hex(id: Uint8Array): string {
  return Array.from(id, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
