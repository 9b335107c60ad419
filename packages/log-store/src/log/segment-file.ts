import type { Disk, DiskFile } from '../disk/disk.ts';
import { SEGMENT_HEADER_BYTES, TEMPORARY_SUFFIX, segmentName } from '../base/format.ts';
import type { PreallocationPacer } from './preallocation-pacer.ts';
import { encodeSegmentHeader, type SegmentHeader } from './segment-header.ts';

/** A segment of the log on disk. */
export interface SegmentFile {
  readonly id: SegmentHeader;
  readonly path: string;
  /** The offset for the next frame. Everything before it is durable. */
  end: number;
  /** The size of the segment file on disk. */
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
 * The size of each write while a segment is zero-filled, and the number of such writes per sync
 * when the preallocation is not paced.
 */
const FILL_CHUNK_BYTES = 262_144;
const CHUNKS_PER_SYNC = 4;

/**
 * Creates a segment file durably: fills a temporary file with zeros, writes the header, and renames
 * it. Appends then never allocate space, and unwritten parts are known to be zeros. The file is
 * removed on failure.
 *
 * @param pace - Limits the speed while the log is being written. Default: full speed.
 */
export async function createSegment(
  disk: Disk,
  directory: string,
  header: SegmentHeader,
  pace?: PreallocationPacer,
): Promise<SegmentFile> {
  const path = `${directory}/${segmentName(header.sequence)}`;
  const temporary = path + TEMPORARY_SUFFIX;
  try {
    await fill(disk, temporary, header, pace);
    await disk.rename(temporary, path);
    await disk.syncFolder(directory);
  } catch (error) {
    // Remove the partial file, so that it does not keep the disk full. If that fails too, the next
    // start deletes it.
    await disk.remove(temporary).catch(() => undefined);
    throw error;
  }
  return { id: header, path, end: SEGMENT_HEADER_BYTES, sizeBytes: header.sizeBytes };
}

async function fill(
  disk: Disk,
  path: string,
  header: SegmentHeader,
  pace: PreallocationPacer | undefined,
): Promise<void> {
  const file = await disk.open(path, 'create');
  try {
    await writeZeros(file, header.sizeBytes, pace);
    await file.write(encodeSegmentHeader(header), 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function writeZeros(file: DiskFile, sizeBytes: number, pace: PreallocationPacer | undefined): Promise<void> {
  const zeros = new Uint8Array(Math.min(FILL_CHUNK_BYTES, sizeBytes));
  const chunksPerSync = pace === undefined ? CHUNKS_PER_SYNC : 1;
  let pieces = 0;
  for (let at = 0; at < sizeBytes; at += zeros.byteLength) {
    await pace?.reaches(at / sizeBytes);
    await file.write(zeros.subarray(0, Math.min(zeros.byteLength, sizeBytes - at)), at);
    pieces += 1;
    // Small syncs keep log writes fast, but only delay a write that is waiting for this segment.
    if (pieces % chunksPerSync === 0 && pace?.isHurried !== true) await file.sync();
  }
}
