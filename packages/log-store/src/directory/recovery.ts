import { compareZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { copyAside, emptyDamagedDirectory, moveAside, writeDamage } from './damage-file.ts';
import type { Disk } from '../disk/disk.ts';
import { LogStoreError } from '../base/errors.ts';
import { HARD_STATE_FILE } from '../base/format.ts';
import { readFrameBody, readFrameHeader } from '../log/frame.ts';
import { createHardState, HARD_STATE_ZERO, type HardStateRecord } from './hard-state-file.ts';
import type { LogFault, ScannedSegment } from '../log/log-scan.ts';
import type { LogIndex } from '../log/log-index.ts';
import type { SegmentFile } from '../log/segment-file.ts';
import type { DirectoryScan } from './directory-scan.ts';

/** The result of recovery, from which a store starts. */
export interface Recovery {
  readonly hardState: HardStateRecord;
  readonly damage: string | undefined;
  /** The segments that contain log data, oldest first. The last may be `active`. */
  readonly segments: readonly SegmentFile[];
  /**
   * The segment to append to. If undefined, the log continues in the first of `ready`, or a new
   * one.
   */
  readonly active: SegmentFile | undefined;
  readonly ready: SegmentFile[];
  readonly nextSequence: number;
  /** The files to delete once the log has continued in a later segment. */
  readonly obsolete: readonly string[];
  /**
   * True if the log end recorded in the hard state must be rewritten, because that part was
   * damaged.
   */
  readonly isLogEndInvalid: boolean;
  /** Messages for the operator that describe what recovery did. */
  readonly notices: readonly string[];
}

/**
 * Repairs the data directory according to a scan: records damage, moves damaged files aside, and
 * truncates a torn tail. A crash after any step leads to the same result on the next start, and the
 * damage marker is always written before the damaged files are touched.
 */
export async function recoverDirectory(
  disk: Disk,
  directory: string,
  scan: DirectoryScan,
  map: LogIndex,
): Promise<Recovery> {
  // The previous process may have died before it synced the directory, so sync its entries now.
  await disk.syncFolder(directory);
  for (const name of scan.temporary) await disk.remove(`${directory}/${name}`);
  const damage = await noteDamage(disk, directory, scan);
  const hardState = await recoverHardState(disk, directory, scan);
  for (const { name } of scan.badSnapshots) await moveAside(disk, directory, name);
  for (const { path } of scan.staleSnapshots) await disk.remove(path);
  if (scan.log.fault !== undefined) await setFaultAside(disk, directory, scan.log.fault, scan.log.segments);
  else if (scan.log.torn?.file !== undefined) await seal(disk, scan.log.torn.file);

  const newest = scan.snapshots[0]?.zxid;
  const kept = segmentsBefore(scan);
  const outcome = joinWithSnapshot(scan, map, newest);
  if (outcome === 'unreachable') {
    for (const segment of kept) if (segment.frames > 0) await moveAside(disk, directory, segment.name);
  }
  const usable = outcome === 'kept' ? kept : kept.filter((segment) => segment.frames === 0);
  await rewriteLastFrame(disk, usable);
  return {
    hardState,
    damage,
    ...arrange(usable, scan),
    obsolete: [
      ...scan.replacedSegments,
      ...(outcome === 'obsolete' ? kept.filter((segment) => segment.frames > 0).map(({ name }) => name) : []),
    ],
    isLogEndInvalid: scan.faults.length > 0,
    notices: noticesOf(scan),
  };
}

/**
 * Rewrites the last frame of the log, because being readable does not prove that it is durable. If
 * the previous process was killed during the write, or the write failed, the frame may exist only
 * in the page cache. This process would acknowledge it, and a power failure would then lose it
 * (node simulation, seeds 200 and 295; Rebello et al., "Can Applications Recover from fsync
 * Failures?", ATC 2020). Only one write runs at a time, so only the last frame is affected. A sync
 * is not enough, because the kernel marks the pages of a failed write as clean.
 *
 * The frame is verified again before it is written. A short or misdirected read would otherwise
 * overwrite durable data, and look like a torn write on the next start (node simulation, seed
 * 50142).
 */
async function rewriteLastFrame(disk: Disk, usable: readonly ScannedSegment[]): Promise<void> {
  const last = usable.findLast((segment) => segment.frames > 0);
  if (last?.file === undefined || last.lastFrameAt === undefined) return;
  const handle = await disk.open(last.file.path, 'durable');
  try {
    const bytes = new Uint8Array(last.file.end - last.lastFrameAt);
    const count = await handle.read(bytes, last.lastFrameAt);
    // A frame is valid even if its trailer and padding are missing, so a short read may be enough.
    if (!isIntactFrame(bytes, last.file, last.lastFrameAt)) {
      throw new LogStoreError(
        'DISK_FAILED',
        `Two reads of ${last.file.path} returned different data: check the disk, then start the server again.`,
      );
    }
    await handle.write(bytes.subarray(0, count), last.lastFrameAt);
  } finally {
    await handle.close();
  }
}

function isIntactFrame(bytes: Uint8Array, { id }: SegmentFile, offset: number): boolean {
  const header = readFrameHeader(bytes, 0, id, offset);
  if (header === undefined || header === 'elsewhere') return false;
  return readFrameBody(bytes, 0, header).fault === undefined;
}

async function noteDamage(disk: Disk, directory: string, scan: DirectoryScan): Promise<string | undefined> {
  const asideNeeded = scan.faults.length > 0 || scan.badSnapshots.length > 0;
  if (scan.notedDamage === undefined && asideNeeded) await emptyDamagedDirectory(disk, directory);
  if (scan.faults.length === 0) return scan.notedDamage;
  const reasons = [...(scan.notedDamage === undefined ? [] : [scan.notedDamage]), ...scan.faults];
  const text = reasons.join('; ').slice(0, 4096);
  await writeDamage(disk, directory, text);
  return text;
}

/**
 * Repairs an unreadable or outdated hard state slot from the other. If both are lost, the highest
 * epoch in the log is a lower bound for the promise, and the damage marker keeps this server from
 * voting.
 */
async function recoverHardState(disk: Disk, directory: string, scan: DirectoryScan): Promise<HardStateRecord> {
  const newest = scan.hardState?.newest;
  if (newest !== undefined) {
    if (scan.hardState?.whole === false) await createHardState(disk, directory, newest);
    return newest;
  }
  if (scan.hardState !== undefined) await copyAside(disk, directory, HARD_STATE_FILE);
  const snapshotEpoch = scan.snapshots[0]?.zxid.epoch ?? 0;
  const acceptedEpoch = Math.max(scan.log.epochMax, snapshotEpoch);
  const record = { ...HARD_STATE_ZERO, acceptedEpoch };
  await createHardState(disk, directory, record);
  return record;
}

/**
 * Preserves a damaged part of the log, which may hold acknowledged writes. The damaged segment is
 * copied before it is truncated, and later segments are moved aside.
 */
async function setFaultAside(
  disk: Disk,
  directory: string,
  fault: LogFault,
  segments: readonly ScannedSegment[],
): Promise<void> {
  const from = segments.indexOf(fault.segment);
  for (const segment of segments.slice(from + 1).reverse()) {
    if (segment.frames > 0 || segment.tail.kind !== 'clean') await moveAside(disk, directory, segment.name);
  }
  const { file, frames, name } = fault.segment;
  if (file === undefined || frames === 0) return moveAside(disk, directory, name);
  await copyAside(disk, directory, name);
  await seal(disk, file);
}

/** Truncates a segment after its last intact frame. Nothing more is appended to it. */
async function seal(disk: Disk, file: SegmentFile): Promise<void> {
  const handle = await disk.open(file.path, 'durable');
  try {
    await handle.truncate(file.end);
    await handle.sync();
  } finally {
    await handle.close();
  }
  file.sizeBytes = file.end;
}

/** Returns the segments that remain after the damaged ones were moved aside. */
function segmentsBefore(scan: DirectoryScan): readonly ScannedSegment[] {
  const { fault, segments } = scan.log;
  if (fault === undefined) return segments;
  const at = segments.indexOf(fault.segment);
  const later = segments.slice(at + 1).filter((segment) => segment.frames === 0 && segment.tail.kind === 'clean');
  const own = fault.segment.file !== undefined && fault.segment.frames > 0 ? [fault.segment] : [];
  return [...segments.slice(0, at), ...own, ...later];
}

/**
 * Checks that the log continues from the newest snapshot, and resets the log's index if not.
 * `obsolete`: the log ends before the snapshot. `unreachable`: it starts after the snapshot.
 */
function joinWithSnapshot(
  scan: DirectoryScan,
  map: LogIndex,
  newest: Zxid | undefined,
): 'kept' | 'obsolete' | 'unreachable' {
  const start = newest ?? ZXID_ZERO;
  if (!scan.log.started) {
    map.reset(start);
    return 'kept';
  }
  if (scan.unreachable) {
    map.reset(start);
    return 'unreachable';
  }
  if (compareZxid(map.last, start) >= 0) return 'kept';
  map.reset(start);
  return 'obsolete';
}

/**
 * Chooses the segment to append to: the last non-empty one if it is intact and not sealed, and
 * otherwise an empty one after it.
 */
function arrange(
  usable: readonly ScannedSegment[],
  scan: DirectoryScan,
): Pick<Recovery, 'segments' | 'active' | 'ready' | 'nextSequence'> {
  const last = usable.findLastIndex((segment) => segment.frames > 0);
  const isSealed = (segment: ScannedSegment): boolean =>
    !segment.open || segment === scan.log.fault?.segment || segment === scan.log.torn;
  const candidate = usable[last];
  const active = candidate !== undefined && !isSealed(candidate) ? candidate.file : undefined;
  const files = (list: readonly ScannedSegment[]): SegmentFile[] =>
    list.map(({ file }) => file).filter((file) => file !== undefined);
  const highest = Math.max(
    0,
    ...scan.log.segments.map(({ sequence }) => sequence),
    scan.hardState?.newest?.logEnd.sequence ?? 0,
  );
  return {
    // Keep sealed empty segments until the normal purge, because the hard state or a snapshot may
    // record a position in them.
    segments: files(usable.filter((segment, at) => at <= last || isSealed(segment))),
    active,
    ready: files(usable.filter((segment, at) => at > last && !isSealed(segment))),
    nextSequence: Math.max(highest, ...scan.snapshots.map(({ position }) => position.sequence)) + 1,
  };
}

function noticesOf(scan: DirectoryScan): string[] {
  const notices = scan.badSnapshots.map(({ reason }) => reason);
  const { torn } = scan.log;
  if (torn !== undefined && torn.tail.kind === 'torn')
    notices.push(`discarded an incomplete write at the end of the log (torn tail): ${torn.name}: ${torn.tail.reason}`);
  if (scan.hardState?.newest !== undefined && !scan.hardState.whole)
    notices.push('repaired one of the two copies in the file hard-state from the intact copy');
  return notices;
}
