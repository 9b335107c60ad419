import { crc32 } from 'node:zlib';

/** Returns the CRC-32 (IEEE) of the bytes from `from` up to `to`. */
export function checksum(bytes: Uint8Array, from: number, to: number, seed = 0): number {
  return crc32(bytes.subarray(from, to), seed);
}

/** Returns the checksum that ends a text file, as eight hexadecimal digits. */
export function checkOf(text: string, encoding: BufferEncoding): string {
  return crc32(Buffer.from(text, encoding)).toString(16).padStart(8, '0');
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Writes a non-negative integer below 2^53 as two little-endian uint32 values. */
export function setUint53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 0x1_0000_0000, true);
  view.setUint32(at + 4, Math.floor(value / 0x1_0000_0000), true);
}

export function getUint53(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 0x1_0000_0000;
}

export function alignUp(value: number, to: number): number {
  return Math.ceil(value / to) * to;
}

const ZEROS = Buffer.alloc(65_536);

/**
 * Returns the index of the first non-zero byte, or -1. Compares large chunks natively, for speed.
 */
export function firstNonZero(bytes: Uint8Array, from: number, to: number): number {
  for (let at = from; at < to; at += ZEROS.length) {
    const end = Math.min(at + ZEROS.length, to);
    if (ZEROS.compare(bytes, at, end, 0, end - at) === 0) continue;
    for (let index = at; index < end; index += 1) if (bytes[index] !== 0) return index;
  }
  return -1;
}

/**
 * Whether a range is unwritten: all zeros, except for at most one bit. A single flipped bit in
 * unused space must not be mistaken for the remains of data.
 */
export function isBlank(bytes: Uint8Array, from: number, to: number): boolean {
  const first = firstNonZero(bytes, from, to);
  if (first < 0) return true;
  const value = bytes[first] ?? 0;
  return (value & (value - 1)) === 0 && firstNonZero(bytes, first + 1, to) < 0;
}
