/**
 * The layout of a command, version 1:
 *
 * ```
 * as        optional prefix: 1 byte 27, 1 byte length, the caller's name; a write id must follow
 * mark      optional prefix `keepsQuotas`: 1 byte 30; see quota-guard-prefix.ts
 * tag       1 byte: the kind in the low five bits; 0x20 ordered (only with a write id), 0x40 a
 *           session follows, 0x80 a write id follows
 * write id  varint length and bytes of the client id, varint request id, varint answeredThrough
 * session   zxid
 * guard     only if the tag has kind 12: varint attachment, auth IDs, 1 byte: the kind of the body
 * body      create:                        mode, path, data
 *           set:                           int32 expected version, path, data
 *           createWithParents:             varint required depth, mode, path, data
 *           createWithContainers:          the same
 *           put:                           varint required depth, path, data
 *           delete, deleteRecursive:       int32 expected version, path
 *           transaction:                   varint count and comparisons, varint count and operations (then), the same (else)
 *           setQuota:                      path, 1 byte: 0 removes, else 0x10 and a bit for each limit; a varint for each bit from the lowest
 *           setAcl:                        int32 expected aversion, path, acl; only with a guard
 *           reap:                          varint count, then for each path, zxid
 *           registerWrite, registerGuess:  the value, to the end
 *           sessionOpen:                   varint timeout in milliseconds, 32 bytes
 *           sessionClose, sessionAttach:   nothing; the session field is required
 *           sessionsExpire:                varint count, then for each zxid
 *           sessionsCheckpoint:            varint count, then for each zxid, varint idle time in milliseconds
 *           raiseLevel:                    varint level, maximum bytes of a value, sessions; history
 *           setLimits:                     1 byte: 1 bytes of a value, 2 sessions; a varint for each bit from the lowest
 *           planLevel:                     1 byte: its index in LEVEL_PLANS
 *           nameHistory:                   history
 * history   16 bytes id, 1 byte: 1 when the 16 bytes of its parent follow, else 0
 * operation 1 byte kind: create, set, delete, deleteRecursive as above, with sized data; check (8):
 *           as delete; checkAbsent (9), get (10), exists (11): path; advanceSequence (29): varint,
 *           path
 * compare   see CompareReader
 * mode      1 byte: ZooKeeper's number in the low four bits, 0x10 if absent, 0x20 with an ACL;
 *           for the modes with a TTL, a varint of milliseconds; with 0x20, which needs a guard, an
 *           acl other than the open one
 * path      varint length and bytes
 * data      1 byte: 0 for null, 1 for a value, to the end
 * sized     varint: 0 for null, else length + 1, and the bytes
 * acl       see acl-codec.ts, also for auth IDs
 * ```
 *
 * Kinds 23 to 26 have neither a write id nor a session. Kind 0 is unused.
 * An unknown kind results in MARSHALLING_ERROR and changes nothing. `feature-levels.ts` lists the
 * feature level that each kind needs. In the layout, `history` is the cluster UUID.
 */

export const KIND_CREATE = 1;
export const KIND_SET = 2;
export const KIND_DELETE = 3;
export const KIND_DELETE_RECURSIVE = 4;
export const KIND_TRANSACTION = 5;
export const KIND_SET_QUOTA = 6;
export const KIND_REAP = 7;
/** These kinds are valid only inside a transaction. As standalone commands they are malformed. */
export const KIND_CHECK = 8;
export const KIND_CHECK_ABSENT = 9;
export const KIND_GET = 10;
export const KIND_EXISTS = 11;
/** Wraps a write from a ZooKeeper connection: see `WriteGuard`. */
export const KIND_GUARDED = 12;
export const KIND_SET_ACL = 13;
export const KIND_SESSION_ATTACH = 14;
export const KIND_SESSIONS_CHECKPOINT = 15;
export const KIND_REGISTER_WRITE = 16;
export const KIND_REGISTER_GUESS = 17;
export const KIND_CREATE_WITH_PARENTS = 18;
export const KIND_PUT = 19;
export const KIND_SESSION_OPEN = 20;
export const KIND_SESSION_CLOSE = 21;
export const KIND_SESSIONS_EXPIRE = 22;
export const KIND_AS = 27;
/** A put with `ttlMs`, which follows `requiredDepth` as a varint. */
export const KIND_PUT_WITH_TTL = 28;
/** Valid only inside a transaction. */
export const KIND_ADVANCE_SEQUENCE = 29;
export const KIND_KEEPS_QUOTAS = 30;
/** A createWithParents with `containers`. */
export const KIND_CREATE_WITH_CONTAINERS = 31;

export const KIND_MASK = 0x1f;
export const IS_ORDERED = 0x20;
export const HAS_SESSION = 0x40;
export const HAS_WRITE_ID = 0x80;

export const MODE_PERSISTENT = 0;
export const MODE_EPHEMERAL = 1;
export const MODE_PERSISTENT_SEQUENTIAL = 2;
export const MODE_EPHEMERAL_SEQUENTIAL = 3;
export const MODE_CONTAINER = 4;
export const MODE_TTL = 5;
export const MODE_TTL_SEQUENTIAL = 6;
export const MODE_MASK = 0x0f;
export const MODE_IF_ABSENT = 0x10;
export const MODE_HAS_ACL = 0x20;

export const QUOTA_PRESENT = 0x10;

/** Whether a command of this kind creates the missing parents of its znode. */
export function createsParents(kind: number): boolean {
  return (
    kind === KIND_PUT ||
    kind === KIND_PUT_WITH_TTL ||
    kind === KIND_CREATE_WITH_PARENTS ||
    kind === KIND_CREATE_WITH_CONTAINERS
  );
}

/** Whether a node of this mode gets a suffix. */
export function isSequentialMode(mode: number): boolean {
  return mode === MODE_PERSISTENT_SEQUENTIAL || mode === MODE_EPHEMERAL_SEQUENTIAL || mode === MODE_TTL_SEQUENTIAL;
}

/** Whether a znode of this create mode is owned by a session. */
export function isEphemeralMode(mode: number): boolean {
  return mode === MODE_EPHEMERAL || mode === MODE_EPHEMERAL_SEQUENTIAL;
}
