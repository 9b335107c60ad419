import type { Block, Zxid } from '@zkl/consensus';
import { alignUp, checksum, getUint53, setUint53, viewOf } from '../base/bytes.ts';
import {
  END_MARK,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  FRAME_TRAILER_BYTES,
  SECTOR_BYTES,
  TRAILER_MAGIC,
} from '../base/format.ts';
import { decodeRecord } from './record.ts';

/**
 * A frame is one write to the log: a header, the records of one group commit, and a trailer. Frames
 * are consecutive, and aligned to 64 bytes. The header and the trailer have their own checksums, so
 * lengths can be trusted before the records are read. Both contain the segment's random salt, and
 * the header also its sequence number and the frame's offset, so a stale or misdirected sector is
 * detected.
 *
 * The byte offsets in the header:
 *
 *     0 magic, 4 CRC of the rest, 8 salt (8 bytes), 16 segment sequence, 24 offset in the segment,
 *     32 body length, 36 record count, 40 flags (1: truncates), 44 epoch and 48 counter to
 *     truncate to, 52 sparse sector count, 56 zero, 60 end mark
 *
 * The byte offsets in the trailer:
 *
 *     0 magic, 4 CRC of the rest, 8 salt, 16 CRC of the header, 20 body length, 24 record count,
 *     28 end mark
 */

/** Identifies a segment. Every frame repeats it, so that data from another file is detected. */
export interface SegmentId {
  readonly sequence: number;
  readonly saltLow: number;
  readonly saltHigh: number;
}

export interface FrameHeader {
  readonly bodyBytes: number;
  readonly records: number;
  /**
   * If set, all blocks after this zxid are discarded before the frame's own blocks are appended.
   */
  readonly truncateTo: Zxid | undefined;
  /**
   * The number of body sectors that were written with at most one bit set. If recovery finds more
   * zeroed sectors than this, the write was torn.
   */
  readonly sparseSectors: number;
  /** The header's checksum; the trailer repeats it. */
  readonly crc: number;
}

const FLAG_TRUNCATES = 1;

/** Returns the size of a frame with a body of `bodyBytes`, without the padding after the frame. */
export function frameBytes(bodyBytes: number): number {
  return FRAME_HEADER_BYTES + alignUp(bodyBytes, FRAME_TRAILER_BYTES) + FRAME_TRAILER_BYTES;
}

/** Returns the offset of the frame that follows the one at `offset`. */
export function nextFrameAt(offset: number, bodyBytes: number): number {
  return alignUp(offset + frameBytes(bodyBytes), FRAME_HEADER_BYTES);
}

export function trailerAt(frameStart: number, bodyBytes: number): number {
  return frameStart + FRAME_HEADER_BYTES + alignUp(bodyBytes, FRAME_TRAILER_BYTES);
}

/**
 * Encodes the frame for the file position `offset` into `target`, whose size must be `frameBytes`.
 */
export function encodeFrame(
  target: Uint8Array,
  id: SegmentId,
  offset: number,
  records: readonly Uint8Array[],
  truncateTo: Zxid | undefined,
): void {
  let at = FRAME_HEADER_BYTES;
  for (const record of records) {
    target.set(record, at);
    at += record.byteLength;
  }
  const bodyBytes = at - FRAME_HEADER_BYTES;
  const trailer = trailerAt(0, bodyBytes);
  target.fill(0, at, trailer);
  const view = viewOf(target);
  view.setUint32(0, FRAME_MAGIC, true);
  setSalt(view, 8, id);
  setUint53(view, 16, id.sequence);
  setUint53(view, 24, offset);
  view.setUint32(32, bodyBytes, true);
  view.setUint32(36, records.length, true);
  view.setUint32(40, truncateTo === undefined ? 0 : FLAG_TRUNCATES, true);
  view.setUint32(44, truncateTo?.epoch ?? 0, true);
  view.setUint32(48, truncateTo?.counter ?? 0, true);
  view.setUint32(52, countSectors(target, 0, offset, bodyBytes, isSparse), true);
  view.setUint32(56, 0, true);
  view.setUint32(60, END_MARK, true);
  const crc = checksum(target, 8, FRAME_HEADER_BYTES);
  view.setUint32(4, crc, true);
  encodeTrailer(view, target, trailer, id, crc, bodyBytes, records.length);
}

function encodeTrailer(
  view: DataView,
  target: Uint8Array,
  at: number,
  id: SegmentId,
  headerCrc: number,
  bodyBytes: number,
  records: number,
): void {
  view.setUint32(at, TRAILER_MAGIC, true);
  setSalt(view, at + 8, id);
  view.setUint32(at + 16, headerCrc, true);
  view.setUint32(at + 20, bodyBytes, true);
  view.setUint32(at + 24, records, true);
  view.setUint32(at + 28, END_MARK, true);
  view.setUint32(at + 4, checksum(target, at + 8, at + FRAME_TRAILER_BYTES), true);
}

function setSalt(view: DataView, at: number, id: SegmentId): void {
  view.setUint32(at, id.saltLow, true);
  view.setUint32(at + 4, id.saltHigh, true);
}

function hasSalt(view: DataView, at: number, id: SegmentId): boolean {
  return view.getUint32(at, true) === id.saltLow && view.getUint32(at + 4, true) === id.saltHigh;
}

/**
 * The result of reading a frame header. `elsewhere` means a valid header of this segment at the
 * wrong offset, which indicates a misdirected write.
 */
export type HeaderCheck = FrameHeader | 'elsewhere' | undefined;

/**
 * Decodes and verifies the frame header at `bytes[at]`, which is at `offset` in the segment file.
 */
export function readFrameHeader(bytes: Uint8Array, at: number, id: SegmentId, offset: number): HeaderCheck {
  if (at + FRAME_HEADER_BYTES > bytes.byteLength) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, FRAME_HEADER_BYTES);
  if (view.getUint32(0, true) !== FRAME_MAGIC) return undefined;
  const crc = view.getUint32(4, true);
  if (crc !== checksum(bytes, at + 8, at + FRAME_HEADER_BYTES) || !hasSalt(view, 8, id)) return undefined;
  if (getUint53(view, 16) !== id.sequence || getUint53(view, 24) !== offset) return 'elsewhere';
  const truncates = (view.getUint32(40, true) & FLAG_TRUNCATES) !== 0;
  return {
    bodyBytes: view.getUint32(32, true),
    records: view.getUint32(36, true),
    truncateTo: truncates ? { epoch: view.getUint32(44, true), counter: view.getUint32(48, true) } : undefined,
    sparseSectors: view.getUint32(52, true),
    crc,
  };
}

/** Whether `bytes[at]` is the start of an intact trailer that matches the frame header. */
export function isTrailer(bytes: Uint8Array, at: number, id: SegmentId, header: FrameHeader): boolean {
  if (at + FRAME_TRAILER_BYTES > bytes.byteLength) return false;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, FRAME_TRAILER_BYTES);
  return (
    view.getUint32(0, true) === TRAILER_MAGIC &&
    view.getUint32(4, true) === checksum(bytes, at + 8, at + FRAME_TRAILER_BYTES) &&
    hasSalt(view, 8, id) &&
    view.getUint32(16, true) === header.crc
  );
}

export interface FrameBody {
  /** The frame's blocks, up to the first one that is corrupt. */
  readonly blocks: Block[];
  /** Why the frame's body is invalid, if it is. */
  readonly fault: string | undefined;
}

/** Decodes the records of the frame whose header is at `bytes[at]`. */
export function readFrameBody(bytes: Uint8Array, at: number, header: FrameHeader): FrameBody {
  const blocks: Block[] = [];
  const end = at + FRAME_HEADER_BYTES + header.bodyBytes;
  let next = at + FRAME_HEADER_BYTES;
  try {
    while (blocks.length < header.records) {
      const decoded = decodeRecord(bytes, next);
      blocks.push(decoded.block);
      next = decoded.end;
    }
  } catch (error) {
    return { blocks, fault: `record ${blocks.length + 1} of ${header.records}: ${(error as Error).message}` };
  }
  return { blocks, fault: next === end ? undefined : 'its records do not fill its length' };
}

/** Returns the largest body size of a frame that fits into `room` bytes. */
export function bodyThatFits(room: number): number {
  const body =
    Math.floor((room - FRAME_HEADER_BYTES - FRAME_TRAILER_BYTES) / FRAME_TRAILER_BYTES) * FRAME_TRAILER_BYTES;
  return Math.max(body, 0);
}

/**
 * Counts the file's sectors that are entirely inside a frame's body and satisfy `test`. The frame
 * starts at `bytes[at]`, which is at `offset` in the file.
 */
export function countSectors(
  bytes: Uint8Array,
  at: number,
  offset: number,
  bodyBytes: number,
  test: (bytes: Uint8Array, from: number, to: number) => boolean,
): number {
  const shift = at - offset;
  const bodyEnd = trailerAt(offset, bodyBytes);
  let count = 0;
  for (
    let sector = alignUp(offset + FRAME_HEADER_BYTES, SECTOR_BYTES);
    sector + SECTOR_BYTES <= bodyEnd;
    sector += SECTOR_BYTES
  ) {
    if (test(bytes, sector + shift, sector + shift + SECTOR_BYTES)) count += 1;
  }
  return count;
}

/** Whether at most one bit is set in the range. For ordinary data it returns within a few bytes. */
export function isSparse(bytes: Uint8Array, from: number, to: number): boolean {
  let found = false;
  for (let at = from; at < to; at += 1) {
    const value = bytes[at] ?? 0;
    if (value === 0) continue;
    if (found || (value & (value - 1)) !== 0) return false;
    found = true;
  }
  return true;
}
