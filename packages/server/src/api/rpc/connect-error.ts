import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { ErrorDetailSchema, Outcome, type ErrorDetail } from '@zkl/protocol';
import { ERROR_CODES, type ErrorCode } from '@zkl/state-machine';
import { SHORT_PATH_BYTES_MAX } from '@zkl/wire';
import { shownPath, type Failure } from '../../base/errors/request-failure.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';

/**
 * The Connect and gRPC status for each zkl error code. zkl's clients use the typed `ErrorDetail`;
 * the status is for generic tools.
 */
export const CONNECT_CODES: Readonly<Record<ErrorCode, Code>> = {
  NO_NODE: Code.NotFound,
  NODE_EXISTS: Code.AlreadyExists,
  BAD_VERSION: Code.FailedPrecondition,
  NOT_EMPTY: Code.FailedPrecondition,
  NO_CHILDREN_FOR_EPHEMERALS: Code.FailedPrecondition,
  BAD_ARGUMENTS: Code.InvalidArgument,
  INVALID_ACL: Code.InvalidArgument,
  NO_AUTH: Code.PermissionDenied,
  AUTH_FAILED: Code.Unauthenticated,
  CREDENTIALS_REFUSED: Code.Unauthenticated,
  QUOTA_EXCEEDED: Code.ResourceExhausted,
  VALUE_TOO_LARGE: Code.ResourceExhausted,
  TOO_MANY_NODES: Code.FailedPrecondition,
  UNIMPLEMENTED: Code.Unimplemented,
  MARSHALLING_ERROR: Code.InvalidArgument,
  NO_WATCHER: Code.NotFound,
  EPHEMERAL_ON_LOCAL_SESSION: Code.FailedPrecondition,
  RUNTIME_INCONSISTENCY: Code.Aborted,
  STALE_REQUEST: Code.FailedPrecondition,
  CLIENT_FORGOTTEN: Code.FailedPrecondition,
  TOO_MANY_CLIENTS: Code.ResourceExhausted,
  TOO_MANY_REQUESTS: Code.ResourceExhausted,
  OUT_OF_ORDER: Code.Aborted,
  TOO_MANY_SESSIONS: Code.ResourceExhausted,
  TOO_MANY_WATCHES: Code.ResourceExhausted,
  TOO_MANY_CONNECTIONS: Code.ResourceExhausted,
  SESSION_EXPIRED: Code.Aborted,
  SESSION_MOVED: Code.Aborted,
  NO_QUORUM: Code.Unavailable,
  NO_LEADER: Code.Unavailable,
  NOT_LEADER: Code.Unavailable,
  SHUTTING_DOWN: Code.Unavailable,
  NOT_SYNCED: Code.Unavailable,
  OTHER_HISTORY: Code.FailedPrecondition,
  DISK_FULL: Code.ResourceExhausted,
  MEMORY_FULL: Code.ResourceExhausted,
  THROTTLED: Code.ResourceExhausted,
  MESSAGE_TOO_LARGE: Code.ResourceExhausted,
  // Not `unavailable`: generic gRPC clients retry on that status, and could apply the write twice.
  OUTCOME_UNKNOWN: Code.Aborted,
  SYSTEM_ERROR: Code.Internal,
  DATA_INCONSISTENCY: Code.DataLoss,
  CONNECTION_LOSS: Code.Aborted,
  OPERATION_TIMEOUT: Code.DeadlineExceeded,
  REQUEST_TIMEOUT: Code.DeadlineExceeded,
  CANCELLED: Code.Canceled,
  INVALID_CALLBACK: Code.InvalidArgument,
  NOT_READ_ONLY: Code.FailedPrecondition,
  NEW_CONFIG_NO_QUORUM: Code.FailedPrecondition,
  RECONFIG_IN_PROGRESS: Code.FailedPrecondition,
  RECONFIG_DISABLED: Code.FailedPrecondition,
};

/** The message for a call of a method that the server does not have. */
export const NO_METHOD = 'there is no such method; use gRPC reflection to list the available methods';

/**
 * Converts a failure to the error that Connect, gRPC and gRPC-Web send: status, message and an
 * `ErrorDetail`. The znode path is only in the detail, because gRPC percent-encodes the message.
 */
export function toConnectError(failure: Failure, leaderId: number): ConnectError {
  const text = failure.message ?? ERROR_CODES[failure.code].hint;
  const outcomeNote =
    failure.outcome === 'rejected' ? '' : ' The write may have been applied, or may still be applied later.';
  const status = failure.isIdempotent === true ? Code.Unavailable : CONNECT_CODES[failure.code];
  return new ConnectError(`${failure.code}: ${text}${outcomeNote}`, status, undefined, [
    { desc: ErrorDetailSchema, value: errorDetail(failure, leaderId) },
  ]);
}

/** Converts a failure to the `ErrorDetail` message from which clients read its code and outcome. */
export function errorDetail(failure: Failure, leaderId: number): ErrorDetail {
  const entry = ERROR_CODES[failure.code];
  // gRPC sends the detail in a header, and many clients accept only 8 KiB of those.
  const { path = '' } = failure;
  return create(ErrorDetailSchema, {
    code: failure.code,
    number: entry.number,
    outcome: failure.outcome === 'rejected' ? Outcome.REJECTED : Outcome.UNKNOWN,
    retryable: failure.retryable,
    path: Buffer.byteLength(path) > SHORT_PATH_BYTES_MAX ? shownPath(path) : path,
    leaderId,
    zxid: failure.zxid === undefined ? 0n : zxidToBigint(failure.zxid),
    hint: failure.hint ?? entry.hint,
    rolledBack: failure.rolledBack === true,
    needsNewToken: failure.needsNewToken === true,
    ...(failure.history && { history: failure.history }),
  });
}
