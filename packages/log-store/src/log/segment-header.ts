import { checksum, getUint53, setUint53, viewOf } from '../base/bytes.ts';
import {
  END_MARK,
  FORMAT_VERSION,
  SEGMENT_HEADER_BYTES,
  SEGMENT_HEADER_COPY_AT,
  SEGMENT_MAGIC,
} from '../base/format.ts';
import type { SegmentId } from './frame.ts';

/**
 * The header of a segment file. It is stored twice, in separate sectors, because without its salt
 * no frame in the file could be verified. Its byte offsets are:
 *
 *     0 magic, 4 CRC of the rest, 8 format version, 12 zero, 16 sequence, 24 salt (8 bytes),
 *     32 file size, 60 end mark
 */
export interface SegmentHeader extends SegmentId {
  /** The size to which the file was preallocated. */
  readonly sizeBytes: number;
}

const COPY_BYTES = 64;

export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, SEGMENT_MAGIC, true);
  view.setUint32(8, FORMAT_VERSION, true);
  setUint53(view, 16, header.sequence);
  view.setUint32(24, header.saltLow, true);
  view.setUint32(28, header.saltHigh, true);
  setUint53(view, 32, header.sizeBytes);
  view.setUint32(60, END_MARK, true);
  view.setUint32(4, checksum(bytes, 8, COPY_BYTES), true);
  bytes.copyWithin(SEGMENT_HEADER_COPY_AT, 0, COPY_BYTES);
  return bytes;
}

/** Decodes the first intact copy of the header that has the expected sequence number, if any. */
export function decodeSegmentHeader(bytes: Uint8Array, sequence: number): SegmentHeader | undefined {
  for (const at of [0, SEGMENT_HEADER_COPY_AT]) {
    const header = decodeCopy(bytes, at);
    if (header !== undefined && header.sequence === sequence) return header;
  }
  return undefined;
}

function decodeCopy(bytes: Uint8Array, at: number): SegmentHeader | undefined {
  if (at + COPY_BYTES > bytes.byteLength) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + at, COPY_BYTES);
  if (view.getUint32(0, true) !== SEGMENT_MAGIC || view.getUint32(4, true) !== checksum(bytes, at + 8, at + COPY_BYTES))
    return undefined;
  return {
    sequence: getUint53(view, 16),
    saltLow: view.getUint32(24, true),
    saltHigh: view.getUint32(28, true),
    sizeBytes: getUint53(view, 32),
  };
}
