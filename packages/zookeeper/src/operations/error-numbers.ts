import type { ErrorCode } from '@zkl/wire';
import { ERROR } from '../protocol.ts';

/**
 * The numbers in `ERROR_CODES` cannot be sent: 0 there means that ZooKeeper has no such error, but
 * means success on this wire, and clients fail on numbers that they do not know.
 */
const NUMBERS: Readonly<Partial<Record<ErrorCode, number>>> = {
  NO_NODE: ERROR.noNode,
  NODE_EXISTS: ERROR.nodeExists,
  BAD_VERSION: ERROR.badVersion,
  NOT_EMPTY: ERROR.notEmpty,
  NO_CHILDREN_FOR_EPHEMERALS: ERROR.noChildrenForEphemerals,
  INVALID_ACL: ERROR.invalidAcl,
  NO_AUTH: ERROR.noAuth,
  QUOTA_EXCEEDED: ERROR.quotaExceeded,
  RUNTIME_INCONSISTENCY: ERROR.runtimeInconsistency,
  MARSHALLING_ERROR: ERROR.marshallingError,
  BAD_ARGUMENTS: ERROR.badArguments,
  VALUE_TOO_LARGE: ERROR.badArguments,
  TOO_MANY_NODES: ERROR.badArguments,
  MESSAGE_TOO_LARGE: ERROR.badArguments,
  MEMORY_FULL: ERROR.systemError,
  DISK_FULL: ERROR.systemError,
  TOO_MANY_WATCHES: ERROR.systemError,
};

/**
 * Returns ZooKeeper's number for an error. Without one, the connection must be closed: the client
 * then reports a connection loss, which claims nothing about the outcome.
 */
export function errorNumber(code: ErrorCode): number | undefined {
  return NUMBERS[code];
}
