import type { Disk, DiskFile } from '../disk/disk.js';
import { SEGMENT_HEADER_BYTES, TEMPORARY_SUFFIX, segmentName } from '../base/format.js';
import type { GrowthPace } from './growth-pace.js';
import { encodeSegmentHeader, type SegmentHeader } from './segment-header.js';

/** A segment of the log on disk. */
export interface SegmentFile {
  readonly id: SegmentHeader;
  readonly path: string;
  /** Where the next frame belongs. Everything before it is durable. */
  end: number;
  /** Bytes that it takes on disk. */
  sizeBytes: number;
}

/**
 * A position in the log's files. Later writes always have later positions, because segment numbers
 * are never reused.
 */
export interface LogPosition {
  readonly sequence: number;
  readonly offset: number;
}

export function comparePosition(a: LogPosition, b: LogPosition): number {
  return a.sequence - b.sequence || a.offset - b.offset;
}

/**
 * How much is written at once while a segment is being made; and how often that is synced when
 * nobody writes to the log meanwhile.
 */
const PIECE_BYTES = 262_144;
const PIECES_A_SYNC = 4;

/**
 * Makes a segment: filled with zeros, so that appending to it never allocates and what was not
 * written is known to be zeros; then its header; then its name. Durable, name included, when it
 * resolves. Removes what it made when it fails.
 *
 * @param pace - Of the log that is written to meanwhile; undefined: as fast as it goes.
 */
export async function createSegment(
  disk: Disk,
  folder: string,
  header: SegmentHeader,
  pace?: GrowthPace,
): Promise<SegmentFile> {
  const path = `${folder}/${segmentName(header.sequence)}`;
  const temporary = path + TEMPORARY_SUFFIX;
  try {
    await fill(disk, temporary, header, pace);
    await disk.rename(temporary, path);
    await disk.syncFolder(folder);
  } catch (error) {
    // On a full disk the half-made file must not stay and keep it full. A failure here changes
    // nothing: the name is temporary.
    await disk.remove(temporary).catch(() => undefined);
    throw error;
  }
  return { id: header, path, end: SEGMENT_HEADER_BYTES, sizeBytes: header.sizeBytes };
}

async function fill(disk: Disk, path: string, header: SegmentHeader, pace: GrowthPace | undefined): Promise<void> {
  const file = await disk.open(path, 'create');
  try {
    await writeZeros(file, header.sizeBytes, pace);
    await file.write(encodeSegmentHeader(header), 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function writeZeros(file: DiskFile, sizeBytes: number, pace: GrowthPace | undefined): Promise<void> {
  const zeros = new Uint8Array(Math.min(PIECE_BYTES, sizeBytes));
  const piecesASync = pace === undefined ? PIECES_A_SYNC : 1;
  let pieces = 0;
  for (let at = 0; at < sizeBytes; at += zeros.byteLength) {
    await pace?.reaches(at / sizeBytes);
    await file.write(zeros.subarray(0, Math.min(zeros.byteLength, sizeBytes - at)), at);
    pieces += 1;
    if (pieces % piecesASync === 0) await file.sync();
  }
}
