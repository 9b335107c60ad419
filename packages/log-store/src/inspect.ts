import type { Block, HardState, LoggedMemberList, Zxid } from '@zkl/consensus';
import { readDamage } from './directory/damage-file.ts';
import type { Disk } from './disk/disk.ts';
import { diskError, LogStoreError } from './base/errors.ts';
import { type FolderIdentity, readIdentity } from './directory/identity.ts';
import { LogIndex } from './log/log-index.ts';
import type { ScannedSegment } from './log/log-scan.ts';
import { nodeDisk } from './disk/node-disk.ts';
import type { LogPosition } from './log/segment-file.ts';
import { verifySnapshot } from './snapshot/snapshot-file.ts';
import { scanDirectory } from './directory/directory-scan.ts';

export interface InspectedSegment {
  readonly name: string;
  readonly sizeBytes: number;
  /** The number of frames. A frame is a group of blocks that were written together. */
  readonly frames: number;
  readonly blocks: number;
  readonly writes: number;
  /**
   * The zxid of the first write in the file (`last` is the last). A later truncation may have
   * discarded some of these writes.
   */
  readonly first: Zxid | undefined;
  readonly last: Zxid | undefined;
  readonly epochs: readonly number[];
  /**
   * What follows the last good frame. `clean`: zeros. `torn`: an interrupted append. `damaged`:
   * unreadable data that may have been acknowledged.
   */
  readonly tail: 'clean' | 'torn' | 'damaged';
  /** The offset in the segment file just after its last intact frame. */
  readonly tailOffset: number;
  readonly reason: string | undefined;
}

export interface InspectedSnapshot {
  readonly name: string;
  readonly zxid: Zxid;
  readonly origin: 'saved' | 'installed' | undefined;
  /** The size of the serialized state, in bytes. */
  readonly stateBytes: number | undefined;
  /**
   * `stale` means that a truncation or an installed snapshot made it obsolete. The next start
   * removes it.
   */
  readonly state: 'whole' | 'damaged' | 'stale';
  readonly reason: string | undefined;
}

export interface FolderInspection {
  readonly folder: string;
  /** Undefined if the identity file is missing or unreadable; see `faults`. */
  readonly identity: FolderIdentity | undefined;
  /** The hard state that a server would start with. */
  readonly hardState: HardState | undefined;
  /** The two copies in the hard state file. An unreadable copy is undefined. */
  readonly hardStateSlots: readonly (
    | (HardState & { readonly number: number; readonly logEnd: LogPosition })
    | undefined
  )[];
  readonly segments: readonly InspectedSegment[];
  readonly snapshots: readonly InspectedSnapshot[];
  /** The log that a server would recover starts after `firstZxid` and ends at `lastZxid`. */
  readonly firstZxid: Zxid;
  readonly lastZxid: Zxid;
  readonly committedZxid: Zxid;
  /** The last committed member list and all later ones, oldest first, if there are any. */
  readonly memberLists?: readonly LoggedMemberList[] | undefined;
  /** Damage that an earlier start recorded, and that has not been repaired yet. */
  readonly notedDamage: string | undefined;
  /** The problems found by this inspection. Each may mean that acknowledged data was lost. */
  readonly faults: readonly string[];
  /** Temporary files that were never completed. */
  readonly temporary: readonly string[];
}

/** Options of {@link inspectFolder}. */
export interface InspectOptions {
  /** The file system to use. Default: the real one. */
  readonly disk?: Disk | undefined;
  /**
   * Called for each block, in log order. The payload is a view that is valid only during the call.
   */
  readonly onBlock?: ((block: Block) => void) | undefined;
  /**
   * Called for each truncation, at its position in the log. Blocks after this zxid that were
   * already reported are discarded.
   */
  readonly onTruncate?: ((to: Zxid) => void) | undefined;
}

/**
 * Reports the contents of a data directory without changing it. It reads one segment at a time, so
 * large directories need little memory. Stop the server first, or the end of its log may appear
 * torn.
 *
 * @throws LogStoreError DISK_FAILED if the directory cannot be read.
 */
export async function inspectFolder(directory: string, options: InspectOptions = {}): Promise<FolderInspection> {
  const disk = options.disk ?? nodeDisk();
  try {
    return await inspect(disk, directory, options);
  } catch (error) {
    throw diskError('inspecting the data directory', error);
  }
}

async function inspect(disk: Disk, directory: string, options: InspectOptions): Promise<FolderInspection> {
  const map = new LogIndex(Number.POSITIVE_INFINITY);
  const ignore = (): void => undefined;
  const identity = await identityOf(disk, directory);
  const { onBlock = ignore, onTruncate = ignore } = options;
  const scan = await scanDirectory(disk, directory, map, { onBlock, onTruncate });
  const newest = scan.hardState?.newest;
  const start = scan.snapshots[0]?.zxid ?? map.base;
  return {
    folder: directory,
    identity: identity.found,
    hardState:
      newest === undefined ? undefined : { acceptedEpoch: newest.acceptedEpoch, currentEpoch: newest.currentEpoch },
    hardStateSlots: scan.hardState?.slots ?? [],
    segments: scan.log.segments.map(segmentOf),
    snapshots: await snapshotsOf(disk, scan),
    firstZxid: scan.log.started ? map.base : start,
    lastZxid: scan.log.started ? map.last : start,
    committedZxid: scan.log.committed,
    memberLists: scan.memberLists,
    notedDamage: await readDamage(disk, directory),
    faults: [...identity.faults, ...scan.faults],
    temporary: scan.temporary,
  };
}

async function identityOf(
  disk: Disk,
  directory: string,
): Promise<{ found: FolderIdentity | undefined; faults: string[] }> {
  try {
    const found = await readIdentity(disk, directory);
    return { found, faults: [] };
  } catch (error) {
    if (error instanceof LogStoreError) return { found: undefined, faults: [error.message] };
    throw error;
  }
}

function segmentOf(segment: ScannedSegment): InspectedSegment {
  const { name, frames, blocks, writes, first, last, epochs, tail, file } = segment;
  const reason = tail.kind === 'clean' ? undefined : tail.reason;
  const sizeBytes = file?.sizeBytes ?? 0;
  return {
    name,
    sizeBytes,
    frames,
    blocks,
    writes,
    first,
    last,
    epochs,
    tail: tail.kind,
    tailOffset: file?.end ?? 0,
    reason,
  };
}

async function snapshotsOf(disk: Disk, scan: Awaited<ReturnType<typeof scanDirectory>>): Promise<InspectedSnapshot[]> {
  const found: InspectedSnapshot[] = [];
  const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
  for (const info of scan.snapshots) {
    const { zxid, origin, stateBytes, path } = info;
    const reason = await verifySnapshot(disk, info).then(
      () => undefined,
      (error: unknown) => (error as Error).message,
    );
    found.push({
      name: nameOf(path),
      zxid,
      origin,
      stateBytes,
      state: reason === undefined ? 'whole' : 'damaged',
      reason,
    });
  }
  for (const { zxid, origin, stateBytes, path } of scan.staleSnapshots) {
    found.push({ name: nameOf(path), zxid, origin, stateBytes, state: 'stale', reason: undefined });
  }
  for (const { name, zxid, reason } of scan.badSnapshots) {
    found.push({ name, zxid, origin: undefined, stateBytes: undefined, state: 'damaged', reason });
  }
  return found;
}
