import type { Block, HardState, LoggedMemberList, StateSnapshot, Zxid } from '@zkl/consensus';
import type { Disk } from '../disk/disk.js';
import { invariant, LogStoreError } from '../base/errors.js';
import { type FolderIdentity, readIdentity } from './identity.js';
import { LogMap } from '../log/log-map.js';
import { readFromDisk } from '../log/log-reader.js';
import { nodeDisk } from '../disk/node-disk.js';
import { Notes } from './notes-file.js';
import { openSnapshotState } from '../snapshot/snapshot-file.js';
import { salvageable, surveyFolder } from './survey.js';
import { compareZxid, endOf, follows, maxZxid, ZXID_ZERO } from '../base/zxid.js';

const READ_BYTES = 4 * 1024 * 1024;
const INDEX_EVERY_BYTES = 65_536;

/** The data that a stopped server would recover from its data directory. */
export interface StoppedFolder {
  /** Undefined when `meta` is missing or damaged. */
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
  /** Newest first. `open` separates a snapshot's member list from its state. */
  readonly snapshots: readonly { readonly zxid: Zxid; open(): Promise<StateSnapshot> }[];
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
export async function readStoppedFolder(folder: string, disk: Disk = nodeDisk()): Promise<StoppedFolder> {
  const identity = await readableIdentity(disk, folder);
  const map = new LogMap(INDEX_EVERY_BYTES);
  const survey = await surveyFolder(disk, folder, map, { onBlock: () => undefined, onTruncate: () => undefined });
  const notes = new Notes(disk, folder);
  await notes.open();
  const { log, snapshots, badSnapshots, notedDamage, faults } = survey;
  const hardState = survey.hardState?.newest;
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
    memberLists: survey.memberLists ?? [],
    snapshots: snapshots.map((info) => ({ zxid: info.zxid, open: () => openSnapshotState(disk, info) })),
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

/** Undefined when `meta` is missing or damaged. */
export async function readableIdentity(disk: Disk, folder: string): Promise<FolderIdentity | undefined> {
  try {
    return await readIdentity(disk, folder);
  } catch (error) {
    if (error instanceof LogStoreError && error.code === 'FOLDER_DAMAGED') return undefined;
    throw error;
  }
}
