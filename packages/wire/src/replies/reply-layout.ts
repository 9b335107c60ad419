/**
 * The layout of a result: 1 byte kind, the zxid (two uint32), then the fields in order;
 * little-endian, texts with a uint32 length before them. The results in a transaction's are without
 * zxid: it is the transaction's.
 */
export const KIND_CREATED = 1;
export const KIND_SET = 2;
export const KIND_DELETED = 3;
export const KIND_REGISTER_WRITTEN = 4;
export const KIND_GUESSED = 5;
export const KIND_ERROR = 6;
export const KIND_DELETED_RECURSIVE = 7;
export const KIND_TRANSACTION = 8;
export const KIND_QUOTA_SET = 9;
export const KIND_REAPED = 10;
export const KIND_SESSION_OPENED = 11;
export const KIND_SESSION_CLOSED = 12;
export const KIND_SESSIONS_EXPIRED = 13;
/** In a transaction only. */
export const KIND_GOT = 14;
export const KIND_EXISTED = 15;
export const KIND_OK = 16;
/** Not in a transaction. */
export const KIND_RULES_SET = 17;
export const KIND_SESSION_ATTACHED = 18;

/** Replies that are no results have kinds from here on. */
export const RESULT_KINDS_END = 64;

/**
 * The layout of the replies of a session stream (`AttachResponse.replies`), version 1: for each a
 * varint length and that many bytes. A reply is a result (see above), or 1 byte kind, the
 * zxid (two uint32), then the fields in order; little-endian. The answers in a multi-read's are
 * without zxid: it is the multi-read's.
 */
export const KIND_NODE = 64;
export const KIND_EXISTS = 65;
export const KIND_CHILDREN = 66;
export const KIND_COUNT = 67;
export const KIND_QUOTA = 68;
export const KIND_REGISTER = 69;
export const KIND_MULTI = 70;
export const KIND_REFUSED = 71;
export const KIND_WATCHING = 72;
export const KIND_DONE = 73;
export const KIND_TURN = 74;

export const CHILD_BYTES_MIN = 5;
export const CHILD_HAS_STAT = 1;
export const CHILD_HAS_DATA = 2;
