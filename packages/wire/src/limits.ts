/** Characters (code points) of a client id: 1 to this. */
export const CLIENT_ID_CHARS_MAX = 64;

/** Bytes of the name of a caller. */
export const CALLER_BYTES_MAX = 64;

/** Request ids and answeredThrough stay below 2^53. */
export const REQUEST_ID_MAX = Number.MAX_SAFE_INTEGER;

/** Bytes of one path in UTF-8, unless a limit is lower. */
export const PATH_BYTES_MAX = 4_096;

/** The longest time to live: 2^40 - 1 milliseconds, ZooKeeper's bound. The shortest is 1. */
export const TTL_MS_MAX = 2 ** 40 - 1;

/** Bytes of the hash of a session's secret: SHA-256. */
export const SECRET_HASH_BYTES = 32;

/** Bytes of the id of a history. */
export const HISTORY_ID_BYTES = 16;

/** The greatest limits that a cluster can be given; the least is 1. */
export const VALUE_BYTES_LIMIT_MAX = 16_777_216;
export const SESSIONS_LIMIT_MAX = 1_000_000;

/**
 * The longest timeout of a session that a command can carry, in milliseconds: a day. Servers grant
 * less.
 */
export const SESSION_TIMEOUT_MS_MAX = 86_400_000;

/**
 * The longest time that a timer of JavaScript waits, in milliseconds: 24.8 days. One that is asked
 * for more ends at once.
 */
export const TIMER_MS_MAX = 2 ** 31 - 1;
