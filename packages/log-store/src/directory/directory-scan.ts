import {
  compareZxid,
  follows,
  formatZxid,
  maxZxid,
  StoredMemberLists,
  ZXID_ZERO,
  type Block,
  type LoggedMemberList,
  type Zxid,
} from '@zkl/consensus';
import { readDamage } from './damage-file.ts';
import type { Disk } from '../disk/disk.ts';
import { LogStoreError, unlessMissing } from '../base/errors.ts';
import { isSegmentOrSnapshot, META_FILE, sequenceOf, snapshotZxidOf, TEMPORARY_SUFFIX } from '../base/format.ts';
import { type HardStateSlots, readHardState } from './hard-state-file.ts';
import type { LogIndex } from '../log/log-index.ts';
import { endsBefore, type LogScan, type ScanListener, scanLog } from '../log/log-scan.ts';
import { comparePosition } from '../log/segment-file.ts';
import { readSnapshotInfo, type SnapshotInfo, verifySnapshot } from '../snapshot/snapshot-file.ts';

/** A snapshot file that is corrupt or incomplete. */
export interface BadSnapshot {
  readonly name: string;
  /** The zxid in the damaged snapshot's file name. */
  readonly zxid: Zxid;
  readonly reason: string;
}

/** The result of a read-only scan of a data directory: its contents and its problems. */
export interface DirectoryScan {
  /** The names of unfinished temporary files. */
  readonly temporary: readonly string[];
  /** The segments that an installed snapshot has replaced. They are not included in `log`. */
  readonly replacedSegments: readonly string[];
  readonly hardState: HardStateSlots | undefined;
  readonly log: LogScan;
  /** The usable snapshots, newest first. Only the first was verified completely. */
  readonly snapshots: readonly SnapshotInfo[];
  readonly badSnapshots: readonly BadSnapshot[];
  /** Intact snapshots that a later truncation or installed snapshot has made obsolete. */
  readonly staleSnapshots: readonly SnapshotInfo[];
  /** The text of the damage marker that an earlier start wrote, if any. */
  readonly notedDamage: string | undefined;
  /** The problems found by this scan. Each may mean that acknowledged data was lost. */
  readonly faults: readonly string[];
  /** True if there is a gap between the newest snapshot and the start of the log. */
  readonly unreachable: boolean;
  /** The intact blocks of a torn or damaged frame that continue the log. A start appends them. */
  readonly salvaged: readonly Block[];
  /** The member lists that a start recovers: see `RecoveredLog.memberLists`. */
  readonly memberLists: readonly LoggedMemberList[] | undefined;
}

/** Scans a data directory without changing it, and fills `map` with the positions of the blocks. */
export async function scanDirectory(
  disk: Disk,
  directory: string,
  map: LogIndex,
  listener: ScanListener,
): Promise<DirectoryScan> {
  const names = await disk.list(directory);
  const numbered = numberedSegments(names);
  const notedDamage = await readDamage(disk, directory);
  const hardState = await unlessMissing<HardStateSlots | undefined>(readHardState(disk, directory), undefined);
  const holdsSomething = names.some((name) => name === META_FILE || isSegmentOrSnapshot(name));
  const isNew = notedDamage === undefined && hardState === undefined && !holdsSomething;
  const found = await readSnapshots(disk, directory, names);
  const cut = Math.max(
    0,
    ...found.whole.filter((info) => info.origin === 'installed').map((info) => info.position.sequence),
  );
  const lists = new StoredMemberLists();
  const log = await scanLog(
    disk,
    directory,
    numbered.filter(({ sequence }) => sequence >= cut),
    map,
    collecting(lists, listener),
  );
  const { stale, valid } = splitStale(found.whole, log, cut);
  const checked = await verifyNewest(disk, valid);
  const snapshots = { whole: checked.snapshots, bad: [...found.bad, ...checked.bad] };
  const newest = snapshots.whole[0]?.zxid;
  const unreachable = log.started && compareZxid(map.base, newest ?? ZXID_ZERO) > 0;
  const start = newest ?? ZXID_ZERO;
  const salvaged = unreachable ? [] : continuation(log, map, start);
  if (unreachable) lists.truncate(start);
  for (const block of salvaged) lists.push(block);
  return {
    temporary: names.filter((name) => name.endsWith(TEMPORARY_SUFFIX)),
    replacedSegments: numbered.filter(({ sequence }) => sequence < cut).map(({ name }) => name),
    hardState,
    log,
    snapshots: snapshots.whole,
    badSnapshots: snapshots.bad,
    staleSnapshots: stale,
    notedDamage,
    faults: isNew ? [] : faultsOf(hardState, log, map, newest, snapshots.bad, unreachable),
    unreachable,
    salvaged,
    memberLists: lists.recovered(
      newest && { zxid: newest, memberList: checked.memberList },
      maxZxid(log.committed, start),
    ),
  };
}

function collecting(lists: StoredMemberLists, listener: ScanListener): ScanListener {
  return {
    onBlock: (block) => {
      lists.push(block);
      listener.onBlock(block);
    },
    onTruncate: (to) => {
      lists.truncate(to);
      listener.onTruncate(to);
    },
  };
}

/** Returns the intact blocks at the start of the first torn or damaged frame. */
export function salvageable({ fault, torn }: LogScan): readonly Block[] {
  return fault?.blocks ?? (torn?.tail.kind === 'torn' ? torn.tail.blocks : []);
}

/** The salvageable blocks, if they directly follow a log that reaches the snapshot at `start`. */
function continuation(log: LogScan, map: LogIndex, start: Zxid): readonly Block[] {
  const blocks = salvageable(log);
  const last = log.started ? map.last : start;
  return blocks.length > 0 && compareZxid(last, start) >= 0 && follows(blocks[0]!, last) ? blocks : [];
}

function numberedSegments(names: readonly string[]): { name: string; sequence: number }[] {
  return names
    .map((name) => ({ name, sequence: sequenceOf(name) }))
    .filter((entry): entry is { name: string; sequence: number } => entry.sequence !== undefined)
    .sort((a, b) => a.sequence - b.sequence);
}

async function readSnapshots(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<{ whole: SnapshotInfo[]; bad: BadSnapshot[] }> {
  const whole: SnapshotInfo[] = [];
  const bad: BadSnapshot[] = [];
  for (const name of names) {
    const zxid = snapshotZxidOf(name);
    if (zxid === undefined) continue;
    try {
      whole.push(await readSnapshotInfo(disk, `${directory}/${name}`, zxid));
    } catch (error) {
      bad.push({ name, zxid, reason: damageReason(error) });
    }
  }
  whole.sort((a, b) => compareZxid(b.zxid, a.zxid));
  return { whole, bad };
}

/**
 * Separates the obsolete snapshots from the valid ones. A snapshot is obsolete if the log was later
 * truncated to before its zxid, or if a snapshot from the leader later replaced all data.
 */
function splitStale(
  whole: readonly SnapshotInfo[],
  log: LogScan,
  cut: number,
): { stale: SnapshotInfo[]; valid: SnapshotInfo[] } {
  const isStale = (info: SnapshotInfo): boolean =>
    info.position.sequence < cut ||
    log.truncations.some(
      ({ position, to }) => compareZxid(info.zxid, to) > 0 && comparePosition(position, info.position) >= 0,
    );
  return { stale: whole.filter(isStale), valid: whole.filter((info) => !isStale(info)) };
}

/** Verifies snapshots, newest first, until one is intact. */
async function verifyNewest(
  disk: Disk,
  valid: readonly SnapshotInfo[],
): Promise<{ snapshots: SnapshotInfo[]; bad: BadSnapshot[]; memberList?: LoggedMemberList | undefined }> {
  const bad: BadSnapshot[] = [];
  for (const [at, info] of valid.entries()) {
    try {
      const memberList = await verifySnapshot(disk, info);
      return { snapshots: valid.slice(at), bad, memberList };
    } catch (error) {
      bad.push({ name: info.path.slice(info.path.lastIndexOf('/') + 1), zxid: info.zxid, reason: damageReason(error) });
    }
  }
  return { snapshots: [], bad };
}

function damageReason(error: unknown): string {
  if (error instanceof LogStoreError && error.code === 'SNAPSHOT_DAMAGED') return error.message;
  throw error;
}

function faultsOf(
  hardState: HardStateSlots | undefined,
  log: LogScan,
  map: LogIndex,
  newest: Zxid | undefined,
  bad: readonly BadSnapshot[],
  unreachable: boolean,
): string[] {
  const faults: string[] = [];
  if (hardState === undefined) faults.push('the file hard-state is missing');
  else if (hardState.newest === undefined) faults.push('both slots of hard-state are unreadable');
  const mark = hardState?.newest?.logEnd;
  if (log.fault !== undefined) faults.push(log.fault.reason);
  else if (mark !== undefined && endsBefore(log.segments, mark)) {
    faults.push(
      `the log ends before offset ${mark.offset} of segment ${mark.sequence}, up to which it is known to have been durable`,
    );
  }
  if (unreachable) faults.push(`the log begins after ${formatZxid(map.base)}, and no whole snapshot reaches that far`);
  const end = log.started ? map.last : ZXID_ZERO;
  for (const { zxid, reason } of bad) {
    const covered = compareZxid(zxid, end) <= 0 || (newest !== undefined && compareZxid(zxid, newest) <= 0);
    if (!covered) faults.push(`${reason} Nothing else holds the state at ${formatZxid(zxid)}.`);
  }
  return faults;
}
