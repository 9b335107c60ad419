/**
 * The constants of the on-disk format. Changing any of them makes existing data directories
 * unreadable, and so needs a new format version. docs/internals/data-format.md describes the
 * layout.
 */

/** The format version of a new data directory, and of all segment and snapshot files. */
export const FORMAT_VERSION = 1;
/**
 * The latest format that a data directory's `meta` may name. It is raised before anything is stored
 * that earlier releases would misread, so that they refuse the directory.
 */
export const FORMAT_MAX = 9;
/** The format of a data directory that may contain member lists. */
export const FORMAT_OF_MEMBERS = 4;

/** Magic numbers: four letters each, read as a little-endian uint32. */
export const RECORD_MAGIC = 0x524c_4b5a; // ZKLR
export const FRAME_MAGIC = 0x464c_4b5a; // ZKLF
export const TRAILER_MAGIC = 0x454c_4b5a; // ZKLE
export const SEGMENT_MAGIC = 0x474c_4b5a; // ZKLG
export const HARD_STATE_MAGIC = 0x484c_4b5a; // ZKLH
export const SNAPSHOT_MAGIC = 0x534c_4b5a; // ZKLS
export const SNAPSHOT_FOOTER_MAGIC = 0x544c_4b5a; // ZKLT

/** The smallest unit that a disk writes atomically. Fields that must not tear stay within one. */
export const SECTOR_BYTES = 512;

/** The size of the header that precedes a block's payload in a log record. */
export const RECORD_HEADER_BYTES = 56;

/**
 * The size of a frame's header. A frame is one write to the log. Its header is aligned to this
 * size, so it never spans two sectors.
 */
export const FRAME_HEADER_BYTES = 64;
/**
 * The size of a frame's trailer, which is aligned to this size so that it never spans two sectors.
 */
export const FRAME_TRAILER_BYTES = 32;
/**
 * The last word of every header and trailer. Its highest byte has several bits set, so that a
 * complete write can be distinguished from a torn one even after a bit flip.
 */
export const END_MARK = 0xa55a_a55a;

/** A segment starts with two copies of its header, one sector each. The frames follow. */
export const SEGMENT_HEADER_BYTES = 1024;
export const SEGMENT_HEADER_COPY_AT = 512;
/**
 * The bytes at the end of each segment that are reserved for frames without blocks, so that a
 * truncation can be logged even on a full disk.
 */
export const CONTROL_RESERVE_BYTES = 1024;

/**
 * The offsets of the hard state's two copies, which are in separate sectors even on 4 KiB disks.
 */
export const HARD_STATE_SLOT_AT: readonly [number, number] = [0, 4096];
export const HARD_STATE_FILE_BYTES = 8192;
export const HARD_STATE_SLOT_BYTES = 64;

/** The maximum data in one checksummed block of a snapshot file. */
export const SNAPSHOT_BLOCK_BYTES = 65_536;
export const SNAPSHOT_HEADER_BYTES = 64;
export const SNAPSHOT_BLOCK_HEADER_BYTES = 8;
export const SNAPSHOT_FOOTER_BYTES = 64;

/** The file that records the data directory's format version, cluster id and server id. */
export const META_FILE = 'meta';
/** The file with the metadata that the server stores next to the log, such as the cluster UUID. */
export const NOTES_FILE = 'history';
/** The file that names the process which has the data directory open. */
export const LOCK_FILE = 'lock';
/** The names of lock sockets, including those that killed processes left behind. */
export const LOCK_SOCKET_NAME = /^lock-[0-9a-f]{12}$/;
export const HARD_STATE_FILE = 'hard-state';
/** The damage marker: a file that exists while possibly acknowledged data is unreadable. */
export const DAMAGE_FILE = 'damage';
/** The subdirectory in which damaged files are preserved. */
export const DAMAGED_DIRECTORY = 'damaged';
/**
 * The subdirectory in which a restore prepares its data. `RESTORE_FILE` exists while the restore
 * moves that data into place.
 */
export const RESTORE_DIRECTORY = 'restore-new';
export const RESTORE_FILE = 'restore-step';
/** The suffix of unfinished files, which recovery deletes. */
export const TEMPORARY_SUFFIX = '.tmp';

const SEGMENT_NAME = /^log-([0-9a-f]{14})\.zkl$/;
const SNAPSHOT_NAME = /^snapshot-([0-9a-f]{8})([0-9a-f]{8})\.zkl$/;

export function segmentName(sequence: number): string {
  return `log-${sequence.toString(16).padStart(14, '0')}.zkl`;
}

/** Returns the sequence number in a segment's file name, or undefined for any other file. */
export function sequenceOf(name: string): number | undefined {
  const match = SEGMENT_NAME.exec(name);
  return match === null ? undefined : Number.parseInt(match[1] ?? '', 16);
}

export function snapshotName(zxid: { readonly epoch: number; readonly counter: number }): string {
  const hex = (value: number): string => value.toString(16).padStart(8, '0');
  return `snapshot-${hex(zxid.epoch)}${hex(zxid.counter)}.zkl`;
}

/** The zxid in a snapshot's file name, or undefined for any other file. */
export function snapshotZxidOf(name: string): { epoch: number; counter: number } | undefined {
  const match = SNAPSHOT_NAME.exec(name);
  if (match === null) return undefined;
  return { epoch: Number.parseInt(match[1] ?? '', 16), counter: Number.parseInt(match[2] ?? '', 16) };
}

export function isSegmentOrSnapshot(name: string): boolean {
  return SEGMENT_NAME.test(name) || SNAPSHOT_NAME.test(name);
}
