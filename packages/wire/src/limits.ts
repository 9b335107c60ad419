/** The maximum length of a client id, in code points. */
export const CLIENT_ID_CHARS_MAX = 64;

/** The maximum length of a caller's name, in bytes. */
export const CALLER_BYTES_MAX = 64;

/** The highest request id and `answeredThrough`: 2^53 - 1. */
export const REQUEST_ID_MAX = Number.MAX_SAFE_INTEGER;

/**
 * The maximum length of a path in UTF-8 bytes. V8 does not hash strings of more than 16,383
 * characters, so a Map with longer paths as its keys would take quadratic time.
 */
export const PATH_BYTES_MAX = 16_000;

/** The maximum length of a path that a write may have below LEVEL_OF_LONG_PATHS. */
export const SHORT_PATH_BYTES_MAX = 4_096;

/** The maximum number of components of a path. Some costs grow with the square of it. */
export const PATH_DEPTH_MAX = 2_048;

/** The highest value to which a znode's counter for sequential names can be advanced. */
export const SEQUENCE_MAX = 2 ** 31 - 1;

/** The maximum time to live: 2^40 - 1 milliseconds, as in ZooKeeper. The minimum is 1. */
export const TTL_MS_MAX = 2 ** 40 - 1;

/** The length of the SHA-256 hash of a session's secret, in bytes. */
export const SECRET_HASH_BYTES = 32;

/** The length of a cluster UUID, in bytes. */
export const HISTORY_ID_BYTES = 16;

/** The highest value to which a cluster's `valueBytesMax` can be set. The lowest is 1. */
export const VALUE_BYTES_LIMIT_MAX = 16_777_216;
export const SESSIONS_LIMIT_MAX = 1_000_000;

/**
 * The longest session timeout that a command can carry: one day, in milliseconds. Servers grant
 * less.
 */
export const SESSION_TIMEOUT_MS_MAX = 86_400_000;

/** The reserve on top of a limit that all clients share. It is for the clients that hold little. */
export function reserveOf(limit: number): number {
  return Math.ceil(limit / 10);
}

/**
 * A server adds this to the timeout of a `sessionOpen` that may use the reserve of `sessionsMax`,
 * from LEVEL_OF_RESERVES on. A client cannot, because servers clamp the timeouts of clients.
 */
export const MAY_USE_RESERVE = 2 ** 30;

/**
 * The longest delay of a JavaScript timer: 24.8 days, in milliseconds. A timer with a longer delay
 * fires immediately.
 */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** The maximum number of entries in an ACL. */
export const ACL_ENTRIES_MAX = 256;

/** The maximum size of an encoded ACL, in bytes. */
export const ACL_BYTES_MAX = 65_536;

/** The maximum number of auth IDs in a guarded write. */
export const AUTH_IDS_MAX = 32;

/**
 * The maximum number of operations in a guarded transaction. ZooKeeper limits a multi only by its
 * size, so its clients send far more operations than a native transaction allows.
 */
export const GUARDED_OPERATIONS_MAX = 65_536;

/**
 * The maximum number of components of a path whose parents a write creates. The cost of the events
 * is cubic in the depth, so a short request could otherwise stall every server.
 */
export const PARENTS_DEPTH_MAX = 64;
