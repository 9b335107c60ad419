import type { Block, Zxid } from '@zkl/consensus';
import { firstNonZero, isBlank, viewOf } from '../base/bytes.ts';
import {
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  FRAME_TRAILER_BYTES,
  SECTOR_BYTES,
  SEGMENT_HEADER_BYTES,
} from '../base/format.ts';
import {
  countSectors,
  type FrameHeader,
  isTrailer,
  nextFrameAt,
  readFrameBody,
  readFrameHeader,
  type SegmentId,
  trailerAt,
} from './frame.ts';

/**
 * Reads the frames of a segment, and classifies what follows the last good one: clean, torn or
 * damaged. It is a pure function of the bytes, so tests can try every cut and every bit flip.
 *
 * Only one write runs at a time, so a crash can tear only the last. A torn write either lacks some
 * sectors, which read as the preallocated zeros, or stops at some byte. Anything else is damage to
 * data that may have been acknowledged. The rules for an unreadable frame are:
 *
 * 1. If a valid frame header follows anywhere in the segment, the frame was once durable: damaged.
 * 2. If its header is valid: non-zero data after the frame means damaged. A trailer whose last byte
 *    is zero means torn. With an intact trailer, it is torn only if the body has more zeroed
 *    sectors than the header counted as sparse. Otherwise it is damaged.
 * 3. If its header is zeros: it is the clean end if only zeros follow, allowing for one flipped
 *    bit. Otherwise it is torn if the header's whole sector is zeros, and damaged if not.
 * 4. If its header is invalid: a header never spans two sectors, so it is torn only if its last
 *    byte and everything after it are zeros. Otherwise it is damaged.
 *
 * Mistaking a torn write for damage only costs a repair from the leader, whereas the reverse would
 * lose acknowledged writes. Doubtful cases therefore count as damage, except for one that cannot be
 * decided: zeros where the last write may have been (see "Marks" in docs/internals/data-format.md).
 */

export interface ScannedFrame {
  readonly offset: number;
  readonly next: number;
  readonly truncateTo: Zxid | undefined;
  readonly blocks: readonly Block[];
}

export type SegmentTail =
  /** The segment ends cleanly: only zeros follow its last frame. */
  | { readonly kind: 'clean' }
  /** An append that a crash interrupted. `blocks` are the whole ones at its beginning. */
  | { readonly kind: 'torn'; readonly reason: string; readonly blocks: readonly Block[] }
  /** Data that may have been acknowledged is unreadable. */
  | { readonly kind: 'damaged'; readonly reason: string; readonly blocks: readonly Block[] };

export interface SegmentScan {
  /** The aligned offset after the last intact frame, where the next frame is to be written. */
  readonly end: number;
  /** The offset of the last intact frame, or undefined if there is none. */
  readonly lastFrameAt: number | undefined;
  readonly frames: number;
  readonly tail: SegmentTail;
}

/**
 * Scans a segment file that is padded with zeros to its full size, and calls `visit` for each frame
 * in order. If `visit` returns a fault for an intact frame, that counts as damage too.
 */
export function scanSegment(
  bytes: Uint8Array,
  id: SegmentId,
  visit: (frame: ScannedFrame) => string | undefined,
): SegmentScan {
  let offset = SEGMENT_HEADER_BYTES;
  let lastFrameAt: number | undefined;
  let frames = 0;
  const endWith = (tail: SegmentTail): SegmentScan => ({ end: offset, lastFrameAt, frames, tail });
  for (;;) {
    const header = readFrameHeader(bytes, offset, id, offset);
    if (header === undefined || header === 'elsewhere') return endWith(tailWithoutHeader(bytes, id, offset, header));
    const next = nextFrameAt(offset, header.bodyBytes);
    const body = readFrameBody(bytes, offset, header);
    if (body.fault !== undefined) {
      const verdict = tailAfterHeader(bytes, id, offset, header);
      // Salvage no blocks from a broken frame that truncates, because they depend on its
      // truncation.
      const blocks = header.truncateTo === undefined ? body.blocks : [];
      return endWith({ ...verdict, reason: `${verdict.reason} (${body.fault})`, blocks });
    }
    const fault = visit({ offset, next, truncateTo: header.truncateTo, blocks: body.blocks });
    if (fault !== undefined) return endWith(damaged(`the frame at offset ${offset} does not belong there: ${fault}`));
    lastFrameAt = offset;
    offset = next;
    frames += 1;
  }
}

type Verdict = Exclude<SegmentTail, { readonly kind: 'clean' }>;

/** Classifies an unreadable frame with a valid header as torn or damaged (rules 1 and 2 above). */
function tailAfterHeader(bytes: Uint8Array, id: SegmentId, offset: number, header: FrameHeader): Verdict {
  const later = laterFrame(bytes, id, offset);
  if (later !== undefined) return damaged(`a frame at offset ${offset} is unreadable, and ${later}`);
  const trailer = trailerAt(offset, header.bodyBytes);
  if (!isBlank(bytes, Math.min(trailer + FRAME_TRAILER_BYTES, bytes.byteLength), bytes.byteLength)) {
    return damaged(`a frame at offset ${offset} is unreadable, and bytes follow it`);
  }
  if (isTrailer(bytes, trailer, id, header)) {
    const missing = countSectors(bytes, offset, offset, header.bodyBytes, isZero);
    if (missing > header.sparseSectors) return torn(`sectors of the last write, at offset ${offset}, are missing`);
    return damaged(`the last frame, at offset ${offset}, is all there, but its checksum is wrong`);
  }
  const lastByte = trailer + FRAME_TRAILER_BYTES - 1;
  if ((bytes[lastByte] ?? 0) === 0) return torn(`the last write, at offset ${offset}, ends before its trailer`);
  return damaged(`the last frame, at offset ${offset}, and its trailer are wrong`);
}

/**
 * Classifies the end of a segment where no valid frame header is found (rules 1, 3 and 4 above).
 */
function tailWithoutHeader(
  bytes: Uint8Array,
  id: SegmentId,
  offset: number,
  header: 'elsewhere' | undefined,
): SegmentTail {
  if (isBlank(bytes, Math.min(offset, bytes.byteLength), bytes.byteLength)) return { kind: 'clean' };
  if (header === 'elsewhere') return damaged(`a write of another place stands at offset ${offset}`);
  const later = laterFrame(bytes, id, offset);
  if (later !== undefined) return damaged(`a frame header at offset ${offset} is unreadable, and ${later}`);
  const headerEnd = offset + FRAME_HEADER_BYTES;
  if (isBlank(bytes, offset, headerEnd)) {
    const sectorEnd = Math.floor(offset / SECTOR_BYTES + 1) * SECTOR_BYTES;
    const whole = isBlank(bytes, offset, Math.min(sectorEnd, bytes.byteLength));
    return whole
      ? torn(`the first sector of the last write, at offset ${offset}, is missing`)
      : damaged(`the header of the last frame, at offset ${offset}, is missing, but not what follows it`);
  }
  const cut = bytes[headerEnd - 1] === 0 && isBlank(bytes, headerEnd, bytes.byteLength);
  return cut
    ? torn(`the last write, at offset ${offset}, ends within its header`)
    : damaged(`the header of the last frame, at offset ${offset}, is wrong`);
}

/** Searches every aligned offset after a frame for the header of a later write. */
function laterFrame(bytes: Uint8Array, id: SegmentId, offset: number): string | undefined {
  const view = viewOf(bytes);
  for (let at = offset + FRAME_HEADER_BYTES; at + FRAME_HEADER_BYTES <= bytes.byteLength; at += FRAME_HEADER_BYTES) {
    if (view.getUint32(at, true) !== FRAME_MAGIC) continue;
    const header = readFrameHeader(bytes, at, id, at);
    if (header === 'elsewhere') return `a misdirected write stands at offset ${at}`;
    if (header !== undefined) return `a later one at offset ${at} is whole`;
  }
  return undefined;
}

function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  return firstNonZero(bytes, from, to) < 0;
}

function torn(reason: string): Verdict {
  return { kind: 'torn', reason, blocks: [] };
}

function damaged(reason: string): Verdict {
  return { kind: 'damaged', reason, blocks: [] };
}
