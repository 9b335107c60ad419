import type { Stat, Zxid } from '@zkl/wire';

/**
 * The int32 fields of a znode's row (see `Rows`). A zxid or a timestamp takes two fields. Links are
 * plain slots: slot 0 is the root, which is never a child, so 0 means none.
 */
export const ROOT_SLOT = 0;

/**
 * The address of the znode's arena record: its name and then its value, each zero-padded to words.
 */
export const REF = 0;
export const PARENT = 1;
/** The hash of the znode's name and parent, under which it is stored in the index. */
export const HASH = 2;
/** The znode's links in the treap of its siblings (see `ChildOrder`), and its children's treap. */
export const LEFT = 3;
export const RIGHT = 4;
export const CHILD_ROOT = 5;
export const CHILD_COUNT = 6;
/** The length of the znode's name in bytes + 1, or 0 if this row of the znode table is free. */
export const NAME_MARK = 7;
/** A hash of the znode's full path, which identifies the znode in the hash of the whole state. */
export const PATH_A = 8;
export const PATH_B = 9;

/**
 * The group of fields that a create sets. They are hashed together, and only `setAcl` changes them.
 */
export const BIRTH = 10;
export const CZXID_EPOCH = 10;
export const CZXID_COUNTER = 11;
export const CTIME_LOW = 12;
export const CTIME_HIGH = 13;
export const AVERSION = 14;
export const BIRTH_WORDS = 5;

/**
 * The group of a znode's fields that a set changes. They are hashed together for the state's hash.
 */
export const DATA = 15;
export const MZXID_EPOCH = 15;
export const MZXID_COUNTER = 16;
export const MTIME_LOW = 17;
export const MTIME_HIGH = 18;
export const VERSION = 19;
/** The length of the znode's data, or -1 if it is null. */
export const DATA_LENGTH = 20;
export const VALUE_A = 21;
export const VALUE_B = 22;
export const DATA_WORDS = 8;

/** The group of fields that change when a child is created or deleted. They are hashed together. */
export const FAMILY = 23;
export const PZXID_EPOCH = 23;
export const PZXID_COUNTER = 24;
export const CVERSION = 25;
/** The number of children ever created, as a uint32. It is the next sequential suffix. */
export const CREATES = 26;
export const FAMILY_WORDS = 4;

/** The last snapshot that wrote this znode, so that no snapshot writes it twice. */
export const SAVED = 27;
/**
 * The znode's slot + 1 in the extra table, or 0 unless it is ephemeral, a container or has a TTL.
 */
export const EXTRA = 28;

/**
 * The position, modulo 2^32, of the change that wrote the znode's data. It may be outdated, so
 * `ChangeHistory.locateData` verifies it.
 */
export const CHANGE = 29;

export const NODE_STRIDE = 30;

/** The range of fields that a snapshot stores verbatim, from the path hash to CREATES. */
export const IMAGE = 8;
export const IMAGE_WORDS = CREATES + 1 - PATH_A;

const TWO_TO_32 = 4_294_967_296;

/** Combines two 32-bit words into an integer below 2^53, such as a timestamp. */
export function joinWords(low: number, high: number): number {
  return (high >>> 0) * TWO_TO_32 + (low >>> 0);
}

export function lowWord(value: number): number {
  return value | 0;
}

export function highWord(value: number): number {
  return (value / TWO_TO_32) | 0;
}

/** Builds a stat from the fields of a row from BIRTH on. The row starts at `row[at]`. */
export function statOfRow(row: Int32Array, at: number, ephemeralOwner: Zxid, numChildren: number): Stat {
  return {
    czxid: zxidAt(row, at + CZXID_EPOCH),
    mzxid: zxidAt(row, at + MZXID_EPOCH),
    ctimeMs: joinWords(row[at + CTIME_LOW]!, row[at + CTIME_HIGH]!),
    mtimeMs: joinWords(row[at + MTIME_LOW]!, row[at + MTIME_HIGH]!),
    version: row[at + VERSION]!,
    cversion: row[at + CVERSION]!,
    aversion: row[at + AVERSION]!,
    ephemeralOwner,
    dataLength: Math.max(0, row[at + DATA_LENGTH]!),
    numChildren,
    pzxid: zxidAt(row, at + PZXID_EPOCH),
  };
}

export function zxidAt(row: Int32Array, at: number): Zxid {
  return { epoch: row[at]! >>> 0, counter: row[at + 1]! >>> 0 };
}
