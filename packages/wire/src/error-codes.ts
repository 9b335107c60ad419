/**
 * The table of error codes, shared by servers and clients. Code names are stable, so callers match
 * on the name and never on the text of a message. A code has the number of ZooKeeper's
 * `KeeperException.Code` if ZooKeeper has the same error, and 0 otherwise.
 */

/**
 * Whether a failed write took effect. `rejected`: it did not and never will. `unknown`: it may have
 * been applied, or may still be applied later.
 */
export type ErrorOutcome = 'rejected' | 'unknown';

/** The properties of one error code. */
export interface ErrorCodeEntry {
  /** ZooKeeper's number for this error, or 0 if ZooKeeper has no such error. */
  readonly number: number;
  /** True if the same request, unchanged, may succeed later. */
  readonly retryable: boolean;
  /** The usual outcome of a write that fails with this code. */
  readonly outcome: ErrorOutcome;
  /** What happened and what to do, in one sentence. */
  readonly hint: string;
  /** True if no server sends this code. Its name and number are kept free for this meaning. */
  readonly reserved?: true;
}

function rejected(number: number, hint: string): ErrorCodeEntry {
  return { number, retryable: false, outcome: 'rejected', hint };
}

function retryable(number: number, hint: string): ErrorCodeEntry {
  return { number, retryable: true, outcome: 'rejected', hint };
}

function unknown(number: number, canRetry: boolean, hint: string): ErrorCodeEntry {
  return { number, retryable: canRetry, outcome: 'unknown', hint };
}

function reserved(entry: ErrorCodeEntry): ErrorCodeEntry {
  return { ...entry, reserved: true };
}

/** The hint of every reserved code. A text of its own would only enlarge browser bundles. */
const RESERVED = 'No server sends this code.';

/** The advice for a write whose outcome is unknown. */
const RETRY_WITH_ID = 'retry with the same write id, which applies the write at most once.';

/** Every error code of the state machine and the servers. The client SDK adds a few of its own. */
export const ERROR_CODES = {
  // The znode tree.
  NO_NODE: rejected(
    -101,
    'The znode, or the parent of the znode to create, does not exist: create it first, or use put or create with parents.',
  ),
  NODE_EXISTS: rejected(-110, 'A znode with this path already exists: set its data, or choose another name.'),
  BAD_VERSION: rejected(-103, 'The znode does not have the expected version: read it again before you retry.'),
  NOT_EMPTY: rejected(-111, 'The znode has children: delete them first.'),
  NO_CHILDREN_FOR_EPHEMERALS: rejected(-108, 'Ephemeral znodes cannot have children: choose another parent.'),
  BAD_ARGUMENTS: rejected(-8, 'An argument is invalid: check the path and the numeric fields of the request.'),
  INVALID_ACL: reserved(rejected(-114, RESERVED)),
  NO_AUTH: rejected(-102, 'The caller lacks permission for this operation: check "zkl whoami" and the access policy.'),
  AUTH_FAILED: rejected(-115, 'The session secret is wrong: use the secret that the session was opened with.'),
  // This code fails a whole call or stream and never appears in the reply to an operation, so it
  // does not depend on ERROR_CODES_EDITION.
  CREDENTIALS_REFUSED: retryable(0, 'The bearer token or certificate was rejected: run "zkl whoami" to see why.'),
  QUOTA_EXCEEDED: rejected(-125, 'The write would exceed the quota of a subtree: delete data, or raise the quota.'),
  VALUE_TOO_LARGE: rejected(
    0,
    'The value exceeds the size limit: store it elsewhere, and keep a reference in the znode.',
  ),
  TOO_MANY_NODES: rejected(
    0,
    'The operation covers more znodes than the limit allows: work on smaller subtrees, or delete some znodes first.',
  ),
  UNIMPLEMENTED: rejected(
    -6,
    'The servers do not support this operation, or it needs a higher feature level: upgrade them, and check "zkl level".',
  ),
  MARSHALLING_ERROR: rejected(
    -5,
    'The request could not be decoded: check that the client is compatible with the server.',
  ),
  NO_WATCHER: rejected(-121, 'The watch to remove does not exist.'),
  EPHEMERAL_ON_LOCAL_SESSION: reserved(rejected(-120, RESERVED)),
  RUNTIME_INCONSISTENCY: rejected(
    -2,
    'This operation was skipped because an earlier one in the same transaction failed.',
  ),

  // Exactly-once writes.
  STALE_REQUEST: rejected(
    0,
    'The client has already acknowledged the response to this request id: use a new request id for each new write.',
  ),
  CLIENT_FORGOTTEN: unknown(
    0,
    false,
    'The client was idle for so long that the cluster dropped the results of its writes: continue with a new client id.',
  ),
  TOO_MANY_CLIENTS: retryable(
    0,
    'The cluster tracks the maximum number of client ids: wait until idle ones expire, or use fewer client ids.',
  ),
  TOO_MANY_REQUESTS: retryable(
    0,
    'The cluster holds too many unacknowledged write results for this client: acknowledge them with answered_through.',
  ),
  OUT_OF_ORDER: retryable(0, 'An earlier write of this client has not been applied: resend the writes in order.'),

  // Sessions and watches.
  TOO_MANY_SESSIONS: retryable(0, 'The maximum number of sessions is open: close some, or wait until they expire.'),
  TOO_MANY_WATCHES: retryable(
    0,
    'The maximum number of watches is open: cancel some, or replace several with one subtree watch.',
  ),
  SESSION_EXPIRED: rejected(
    -112,
    'The session has expired or was closed, and its ephemeral znodes are deleted: open a new session.',
  ),
  SESSION_MOVED: rejected(-118, 'The session has moved to a newer connection: use that connection.'),

  // Servers.
  NO_QUORUM: retryable(0, 'A majority of the servers is not reachable: try again in a moment.'),
  NO_LEADER: retryable(0, 'The servers are electing a leader: try again in a moment.'),
  NOT_LEADER: reserved(retryable(0, RESERVED)),
  SHUTTING_DOWN: retryable(0, 'This server is shutting down: try another server.'),
  NOT_SYNCED: retryable(
    0,
    'This server has not caught up with the last zxid that the client has seen: try another server.',
  ),
  OTHER_HISTORY: retryable(
    0,
    'This server has a different cluster UUID than the client expects: check whether the address belongs to another cluster, or the cluster was restored or recreated.',
  ),
  DISK_FULL: retryable(
    0,
    "The server's disk is full, or its data directory is lost: see `zkl status` before any restart. Reads still work.",
  ),
  MEMORY_FULL: rejected(
    0,
    'The servers have no memory left for more data: delete data (`zkl du` and `zkl find` show where it is), or give them more memory; reads still work.',
  ),
  THROTTLED: retryable(-127, 'The server is overloaded: slow down and try again.'),
  TOO_MANY_CONNECTIONS: retryable(
    0,
    'The server has reached a connection limit, or has no memory for more TLS connections: close connections or share clients. Its log says what to raise.',
  ),
  MESSAGE_TOO_LARGE: rejected(0, 'The message exceeds the size limit: send or request less data at a time.'),
  OUTCOME_UNKNOWN: unknown(0, true, `The leader was lost before the write was confirmed: ${RETRY_WITH_ID}`),
  SYSTEM_ERROR: unknown(-1, false, 'The server had an internal error: see its log for the cause.'),
  DATA_INCONSISTENCY: reserved(unknown(-3, false, RESERVED)),
  CONNECTION_LOSS: unknown(-4, true, `The connection was lost before the response arrived: ${RETRY_WITH_ID}`),
  OPERATION_TIMEOUT: reserved(unknown(-7, true, RESERVED)),
  REQUEST_TIMEOUT: unknown(-122, true, `The request timed out on the server: ${RETRY_WITH_ID}`),
  CANCELLED: unknown(0, true, 'The caller cancelled the request; a write that was already sent may still be applied.'),

  // ZooKeeper's remaining codes.
  INVALID_CALLBACK: reserved(rejected(-113, RESERVED)),
  NOT_READ_ONLY: reserved(rejected(-119, RESERVED)),
  NEW_CONFIG_NO_QUORUM: reserved(rejected(-13, RESERVED)),
  RECONFIG_IN_PROGRESS: reserved(retryable(-14, RESERVED)),
  RECONFIG_DISABLED: reserved(rejected(-123, RESERVED)),
} as const satisfies Record<string, ErrorCodeEntry>;

/**
 * How the refusals of a removed server begin. It sends the codes of a server without a leader,
 * which all clients retry, and released servers mark the difference only by these words. They are
 * therefore part of the protocol, and must not change.
 */
export const SERVER_REMOVED = 'This server was removed from the cluster';

/** The name of an error code, such as `NO_NODE`. */
export type ErrorCode = keyof typeof ERROR_CODES;

/**
 * The version of the set of error codes. A client cannot decode a stream reply that contains a code
 * unknown to it, so the client announces its edition. A new code needs a new edition, and a
 * substitute for clients of this one.
 */
export const ERROR_CODES_EDITION = 2;

/** All code names, in the order of the table. */
export const ERROR_CODE_NAMES = /* @__PURE__ */ Object.keys(ERROR_CODES) as readonly ErrorCode[];
