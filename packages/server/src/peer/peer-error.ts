/**
 * The reasons why a peer connection fails. These codes are also sent to the peer, so that both
 * servers log them:
 *
 * - `CLUSTER_MISMATCH`: the servers have different cluster ids.
 * - `UNKNOWN_SERVER`: the dialling server's id is not in the member list, or is the receiver's own.
 * - `WRONG_SERVER`: a member's address leads to a server with a different id.
 * - `DUPLICATE_SERVER`: another running process has the same server id.
 * - `VERSION_MISMATCH`: the servers' releases are too far apart for a rolling upgrade.
 * - `BAD_PROOF`: the peer secrets differ.
 * - `MALFORMED_FRAME`, `CORRUPT_FRAME`, `FRAME_TOO_LARGE`: a frame cannot be parsed, has a wrong
 *   checksum, or exceeds the size limit.
 * - `SNAPSHOT_REFUSED`: the receiver did not install the snapshot.
 * - `STOPPING`: the server is shutting down, or has not started yet.
 * - `OVERLOADED`: too many handshakes are in progress.
 * - `OTHER_HISTORY`, `TWO_HISTORIES`, `MEMBERS_DIFFER`, `LIMITS_DIFFER`, `LEVEL_UNKNOWN`: the
 *   servers have incompatible cluster UUIDs, logs, member lists, limits or feature levels (see
 *   `findMismatch`).
 * - `NOT_PREPARED`: one server is still preparing its data directory for the other's feature level.
 * - `WAITS_FOR_DATA`: neither server has the cluster's complete data, and together they could form
 *   a quorum that loses it.
 * - `TLS_FAILED`: a certificate is not trusted, or only one of the servers uses TLS.
 *
 * These codes are only reported locally:
 *
 * - `CONNECT_FAILED`, `HANDSHAKE_TIMEOUT`, `LINK_CLOSED`, `NOT_CONNECTED`: the connection could not
 *   be established, or is closed.
 * - `LINK_SILENT`: nothing was received from the peer for too long.
 * - `SLOW_PEER`: the send buffer for the peer exceeded its limit.
 * - `SNAPSHOT_ABORTED`, `SNAPSHOT_STALLED`, `SNAPSHOT_BROKEN`: a snapshot transfer was cancelled,
 *   made no progress, or did not arrive intact.
 */
export type PeerErrorCode =
  | RefusalCode
  | 'CONNECT_FAILED'
  | 'HANDSHAKE_TIMEOUT'
  | 'LINK_CLOSED'
  | 'LINK_SILENT'
  | 'SLOW_PEER'
  | 'NOT_CONNECTED'
  | 'SNAPSHOT_ABORTED'
  | 'SNAPSHOT_STALLED'
  | 'SNAPSHOT_BROKEN';

/**
 * The error codes that can be sent to a peer. A code's wire number is its index plus 1, so add new
 * codes only at the end.
 */
export const REFUSAL_CODES = [
  'CLUSTER_MISMATCH',
  'UNKNOWN_SERVER',
  'WRONG_SERVER',
  'DUPLICATE_SERVER',
  'VERSION_MISMATCH',
  'BAD_PROOF',
  'MALFORMED_FRAME',
  'CORRUPT_FRAME',
  'FRAME_TOO_LARGE',
  'SNAPSHOT_REFUSED',
  'STOPPING',
  'OVERLOADED',
  'OTHER_HISTORY',
  'TWO_HISTORIES',
  'MEMBERS_DIFFER',
  'LIMITS_DIFFER',
  'LEVEL_UNKNOWN',
  'NOT_PREPARED',
  'WAITS_FOR_DATA',
  'TLS_FAILED',
] as const;

/** An error code that can be sent to the peer in a refusal frame. */
export type RefusalCode = (typeof REFUSAL_CODES)[number];

/**
 * A connection between servers failed or was refused. The message describes the problem and, if an
 * operator can fix it, how.
 */
export class PeerError extends Error {
  override readonly name = 'PeerError';
  readonly code: PeerErrorCode;

  constructor(code: PeerErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/**
 * Whether a failure will persist until an operator changes the configuration. Such failures are
 * logged as errors instead of warnings.
 */
export function isMisconfiguration(code: PeerErrorCode): boolean {
  return MISCONFIGURATIONS.has(code);
}

/** Whether a failure is a normal step of a server's start or shutdown, and needs no warning. */
export function isRoutine(code: PeerErrorCode): boolean {
  return code === 'STOPPING' || code === 'NOT_PREPARED';
}

const MISCONFIGURATIONS: ReadonlySet<PeerErrorCode> = new Set<PeerErrorCode>([
  'CLUSTER_MISMATCH',
  'UNKNOWN_SERVER',
  'WRONG_SERVER',
  'DUPLICATE_SERVER',
  'VERSION_MISMATCH',
  'BAD_PROOF',
  'OTHER_HISTORY',
  'TWO_HISTORIES',
  'MEMBERS_DIFFER',
  'LIMITS_DIFFER',
  'LEVEL_UNKNOWN',
  'TLS_FAILED',
]);

/**
 * Returns `error` unchanged if it is a `PeerError`, and otherwise wraps it in one with the given
 * code.
 */
export function peerErrorOf(error: unknown, code: PeerErrorCode): PeerError {
  if (error instanceof PeerError) return error;
  return new PeerError(code, Error.isError(error) ? error.message : String(error), { cause: error });
}
