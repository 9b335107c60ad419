/**
 * The layout of the operations of a session stream (`AttachRequest.operations`), version 1: for
 * each a varint length and that many bytes.
 *
 * ```
 * operation  1 byte class, then
 *            write (0):         the bytes of a command, as they go to the log: see CommandReader
 *            read (1):          1 byte consistency (1 linearizable, 2 local), zxid that must have been applied (zeros: none), query
 *            watch (2):         varint id, 1 byte scope, 1 byte types, 1 byte flags, varint progress interval in milliseconds,
 *                               zxid to start after (with the flag 0x10), text path
 *            cancel watch (3):  varint id
 *            sync (4):          nothing
 *            progress (5):      varint id
 *            await turn (6):    varint id; only if the welcome has `supports_await_turn`
 * query      1 byte kind, then
 *            get (1), exists (2), count (4), quota (5):  text path
 *            children (3):      text path, varint page size, 1 byte flags, text start after
 *            register (6):      nothing
 *            multi (7):         varint count, then that many queries of the kinds 1 to 5
 * flags      0x01 with stat, 0x02 with data, 0x04 with previous data, 0x08 with a snapshot
 * scope      1 node, 2 children, 3 subtree
 * types      a bit each: 0x01 created, 0x02 set, 0x04 deleted
 * text       varint length and bytes
 * zxid       varint epoch, varint counter
 * ```
 */
export const CLASS_WRITE = 0;
export const CLASS_READ = 1;
export const CLASS_WATCH = 2;
export const CLASS_CANCEL_WATCH = 3;
export const CLASS_SYNC = 4;
export const CLASS_PROGRESS = 5;
export const CLASS_AWAIT_TURN = 6;

export const CONSISTENCY_LINEARIZABLE = 1;
export const CONSISTENCY_LOCAL = 2;

export const QUERY_GET = 1;
export const QUERY_EXISTS = 2;
export const QUERY_CHILDREN = 3;
export const QUERY_COUNT = 4;
export const QUERY_QUOTA = 5;
export const QUERY_REGISTER = 6;
export const QUERY_MULTI = 7;

export const WITH_STAT = 0x01;
export const WITH_DATA = 0x02;
export const WITH_PREVIOUS_DATA = 0x04;
export const WITH_SNAPSHOT = 0x08;
export const HAS_FROM = 0x10;
/** This progress interval asks for snapshots without znodes. Released servers know no flag. */
export const REPORT_GAPS_INTERVAL_MS = 10_001;

export const SCOPE_NODE = 1;
export const SCOPE_CHILDREN = 2;
export const SCOPE_SUBTREE = 3;

export const TYPE_CREATED = 0x01;
export const TYPE_SET = 0x02;
export const TYPE_DELETED = 0x04;
export const TYPES_ALL = TYPE_CREATED | TYPE_SET | TYPE_DELETED;
