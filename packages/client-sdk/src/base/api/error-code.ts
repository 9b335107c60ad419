/** The error codes of the server protocol, sent as a typed detail of an error response. */
export const SERVER_ERROR_CODES = [
  // The tree.
  'NO_NODE',
  'NODE_EXISTS',
  'BAD_VERSION',
  'NOT_EMPTY',
  'TOO_MANY_NODES',
  'NO_CHILDREN_FOR_EPHEMERALS',
  'BAD_ARGUMENTS',
  'INVALID_ACL',
  'NO_AUTH',
  'AUTH_FAILED',
  'CREDENTIALS_REFUSED',
  'QUOTA_EXCEEDED',
  'VALUE_TOO_LARGE',
  'UNIMPLEMENTED',
  'MARSHALLING_ERROR',
  'NO_WATCHER',
  'EPHEMERAL_ON_LOCAL_SESSION',
  'RUNTIME_INCONSISTENCY',
  // Exactly-once.
  'STALE_REQUEST',
  'CLIENT_FORGOTTEN',
  'TOO_MANY_CLIENTS',
  'TOO_MANY_REQUESTS',
  'OUT_OF_ORDER',
  // Sessions.
  'TOO_MANY_SESSIONS',
  'TOO_MANY_WATCHES',
  'SESSION_EXPIRED',
  'SESSION_MOVED',
  // Servers.
  'NO_QUORUM',
  'NO_LEADER',
  'NOT_LEADER',
  'SHUTTING_DOWN',
  'NOT_SYNCED',
  'OTHER_HISTORY',
  'DISK_FULL',
  'MEMORY_FULL',
  'THROTTLED',
  'TOO_MANY_CONNECTIONS',
  'MESSAGE_TOO_LARGE',
  'OUTCOME_UNKNOWN',
  'SYSTEM_ERROR',
  'DATA_INCONSISTENCY',
  'CONNECTION_LOSS',
  'OPERATION_TIMEOUT',
  'REQUEST_TIMEOUT',
  'CANCELLED',
  // The rest of ZooKeeper's vocabulary.
  'INVALID_CALLBACK',
  'NOT_READ_ONLY',
  'NEW_CONFIG_NO_QUORUM',
  'RECONFIG_IN_PROGRESS',
  'RECONFIG_DISABLED',
] as const;

/**
 * The codes that only the client generates. `CONNECTION_LOSS`, `BAD_ARGUMENTS` and
 * `MESSAGE_TOO_LARGE` can come from either the client or a server.
 */
export type ClientErrorCode =
  | 'TIMEOUT'
  | 'ABORTED'
  | 'CLIENT_CLOSED'
  | 'CLIENT_OVERLOADED'
  | 'PROTOCOL'
  | 'TLS_FAILED'
  | 'CLUSTER_REPLACED'
  | 'INVALID_VALUE'
  | 'HISTORY_GONE'
  | 'LOCK_LOST';

/** The stable error codes that this version of the client knows. */
export type KnownErrorCode = (typeof SERVER_ERROR_CODES)[number] | ClientErrorCode;

/** A {@link KnownErrorCode}, or a code from a newer server, which is passed on unchanged. */
export type ZklErrorCode = KnownErrorCode | (string & {});

/**
 * Whether the failed request took effect.
 *
 * - `rejected`: it did not, and never will. Every failed read is `rejected`.
 * - `unknown`: the write may have been applied, or may still be applied until the client's next
 *   write has succeeded.
 */
export type ErrorOutcome = 'rejected' | 'unknown';
