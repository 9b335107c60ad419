import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameWriter } from '../frames/frame-writer.ts';

/**
 * The sender's last frame of a snapshot transfer: the total size and a CRC-32 of the whole
 * snapshot.
 */
export interface SnapshotEnd {
  readonly sizeBytes: number;
  readonly crc: number;
}

/** Encodes one chunk of a snapshot. The bytes are copied, so the caller may reuse the buffer. */
export function encodeSnapshotChunk(writer: FrameWriter, bytes: Uint8Array): void {
  writer.open(FRAME.snapshotChunk, bytes.byteLength);
  writer.bytes(bytes);
  writer.seal(0);
}

/** Returns the snapshot bytes in a chunk frame. The result shares memory with the frame. */
export function decodeSnapshotChunk(cursor: FrameCursor): Buffer {
  return cursor.bytes(cursor.remaining);
}

export function encodeSnapshotEnd(writer: FrameWriter, { sizeBytes, crc }: SnapshotEnd): void {
  writer.open(FRAME.snapshotEnd, 12);
  writer.u53(sizeBytes);
  writer.u32(crc);
  writer.seal(0);
}

export function decodeSnapshotEnd(cursor: FrameCursor): SnapshotEnd {
  const end = { sizeBytes: cursor.u53(), crc: cursor.u32() };
  cursor.end();
  return end;
}

/**
 * Encodes the receiver's periodic progress report: how many bytes of the snapshot it has consumed.
 */
export function encodeSnapshotAlive(writer: FrameWriter, consumedBytes: number): void {
  writer.open(FRAME.snapshotAlive, 8);
  writer.u53(consumedBytes);
  writer.seal(0);
}

export function decodeSnapshotAlive(cursor: FrameCursor): number {
  const consumedBytes = cursor.u53();
  cursor.end();
  return consumedBytes;
}

/** Encodes the receiver's confirmation that it has installed the snapshot. */
export function encodeSnapshotInstalled(writer: FrameWriter): void {
  writer.open(FRAME.snapshotInstalled, 0);
  writer.seal(0);
}
