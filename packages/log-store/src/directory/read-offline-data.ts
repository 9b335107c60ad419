import {
  compareZxid,
  endOf,
  follows,
  maxZxid,
  ZXID_ZERO,
  type Block,
  type HardState,
  type LoggedMemberList,
  type StateSnapshot,
  type Zxid,
} from '@zkl/consensus';
import type { Disk } from '../disk/disk.ts';
import { invariant, LogStoreError } from '../base/errors.ts';
import { type FolderIdentity, readIdentity } from './identity.ts';
import { LogIndex } from '../log/log-index.ts';
import { readFromDisk } from '../log/log-reader.ts';
import { nodeDisk } from '../disk/node-disk.ts';
import { Notes } from './metadata-entries-file.ts';
import { openSnapshotState } from '../snapshot/snapshot-file.ts';
import { salvageable, scanDirectory } from './directory-scan.ts';

const READ_BYTES = 4 * 1024 * 1024;
const INDEX_EVERY_BYTES = 65_536;

/** The data that a stopped server would recover from its data directory. */
export interface StoppedFolder {
  /** The directory's cluster id and server id. Undefined if `meta` is missing or damaged. */
  readonly identity: FolderIdentity | undefined;
  readonly hardState: HardState | undefined;
  readonly notes: ReadonlyMap<string, string>;
  /** The highest epoch recorded anywhere in the directory. */
  readonly epochMax: number;
  /** The log starts after this zxid. */
  readonly firstZxid: Zxid;
  readonly committedZxid: Zxid;
  /** The problems found. Each may mean that acknowledged data was lost. */
  readonly damage: readonly string[];
  /** The last committed member list and all later ones, oldest first. Empty if there is none. */
  readonly memberLists: readonly LoggedMemberList[];
  /**
   * The snapshots, newest first. `open` separates a snapshot's member list from its state. With
   * `reuseBuffers`, a chunk is valid only until the next is requested.
   */
  readonly snapshots: readonly {
    readonly zxid: Zxid;
    open(options?: { readonly reuseBuffers?: boolean | undefined }): Promise<StateSnapshot>;
  }[];
  /**
   * Iterates over the readable blocks after a snapshot's zxid, or after zero. Yields nothing if the
   * log starts later.
   */
  blocksAfter(zxid: Zxid): AsyncIterable<Block>;
}

/**
 * Reads a data directory without changing it.
 *
 * @throws LogStoreError FOLDER_FORMAT_UNKNOWN, or a system error.
 */
export async function readStoppedFolder(directory: string, disk: Disk = nodeDisk()): Promise<StoppedFolder> {
  const identity = await readableIdentity(disk, directory);
  const map = new LogIndex(INDEX_EVERY_BYTES);
  const scan = await scanDirectory(disk, directory, map, { onBlock: () => undefined, onTruncate: () => undefined });
  const notes = new Notes(disk, directory);
  await notes.open();
  const { log, snapshots, badSnapshots, notedDamage, faults } = scan;
  const hardState = scan.hardState?.newest;
  const newest = snapshots[0]?.zxid ?? ZXID_ZERO;
  const salvaged = salvageable(log);
  const zxids = [newest, ...badSnapshots.map(({ zxid }) => zxid), ...salvaged.slice(-1)];
  return {
    identity,
    hardState,
    notes: notes.all,
    epochMax: Math.max(hardState?.acceptedEpoch ?? 0, log.epochMax, ...zxids.map(({ epoch }) => epoch)),
    firstZxid: log.started ? map.base : newest,
    committedZxid: maxZxid(log.committed, newest),
    damage: notedDamage === undefined ? faults : [notedDamage, ...faults],
    memberLists: scan.memberLists ?? [],
    snapshots: snapshots.map((info) => ({
      zxid: info.zxid,
      open: (options) => openSnapshotState(disk, info, options?.reuseBuffers === true),
    })),
    async *blocksAfter(zxid) {
      let last = zxid;
      while (compareZxid(last, map.base) >= 0 && compareZxid(last, map.last) < 0) {
        const read = await readFromDisk(disk, map, last, READ_BYTES);
        invariant(
          read.kind === 'blocks' && read.blocks.length > 0,
          'the zxid of a snapshot must be the end of a block',
        );
        yield* read.blocks;
        last = endOf(read.blocks.at(-1)!);
      }
      for (const block of salvaged) {
        if (!follows(block, last)) continue;
        yield block;
        last = endOf(block);
      }
    },
  };
}

/**
 * Returns the directory's cluster id and server id, or undefined if `meta` is missing or damaged.
 */
export async function readableIdentity(disk: Disk, directory: string): Promise<FolderIdentity | undefined> {
  try {
    return await readIdentity(disk, directory);
  } catch (error) {
    if (error instanceof LogStoreError && error.code === 'FOLDER_DAMAGED') return undefined;
    throw error;
  }
}
