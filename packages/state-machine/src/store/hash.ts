/**
 * Fast, non-cryptographic hashes for hash tables and state digests. A digest has two 32-bit lanes
 * with different constants. Words are always read as little-endian, so that all servers agree.
 */

const LITTLE_ENDIAN = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1;

/** Mixes one word into lane A of a hash, with the step function of MurmurHash3. */
function mixA(hash: number, word: number): number {
  const k = Math.imul(word, 0xcc9e2d51);
  const h = hash ^ Math.imul((k << 15) | (k >>> 17), 0x1b873593);
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
}

/** Mixes one word into lane B of a hash, like `mixA` but with different constants and rotations. */
function mixB(hash: number, word: number): number {
  const k = Math.imul(word, 0x239b961b);
  const h = hash ^ Math.imul((k << 16) | (k >>> 16), 0xab0e9789);
  return (Math.imul((h << 11) | (h >>> 21), 3) + 0x561ccd1b) | 0;
}

/** Finalizes a 32-bit hash, so that every input bit affects all output bits. */
export function finish(hash: number): number {
  let h = hash ^ (hash >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}

function rotate(value: number, by: number): number {
  return (value << by) | (value >>> (32 - by));
}

function round(lane: number, word: number): number {
  return Math.imul(rotate((lane + Math.imul(word, 0x85ebca77)) | 0, 13), 0x9e3779b1);
}

/**
 * Returns the words in little-endian order. On a little-endian machine that is the array itself.
 */
function toLittleEndian(words: Int32Array, start: number, count: number): Int32Array {
  if (LITTLE_ENDIAN) return words;
  const swapped = words.slice(0, start + count);
  for (let at = start; at < swapped.length; at++) {
    const word = swapped[at]!;
    swapped[at] = (word << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24);
  }
  return swapped;
}

/** Hashes arrays of 32-bit words. `a` and `b` hold the two halves of the last result. */
export class WordHasher {
  a = 0;
  b = 0;

  /**
   * Hashes `count` words from `start`, four at a time like xxHash32. `tag` distinguishes kinds of
   * data, or lengths that pad to the same words. The seeds chain this hash to another.
   */
  hash(stored: Int32Array, start: number, count: number, tag: number, seedA: number, seedB: number): void {
    const words = toLittleEndian(stored, start, count);
    let v1 = (0x24234428 + seedA) | 0;
    let v2 = (0x85ebca77 + seedB) | 0;
    let v3 = tag | 0;
    let v4 = (0x61c8864f ^ seedA) | 0;
    const end = start + count;
    let at = start;
    for (; at + 4 <= end; at += 4) {
      v1 = round(v1, words[at]!);
      v2 = round(v2, words[at + 1]!);
      v3 = round(v3, words[at + 2]!);
      v4 = round(v4, words[at + 3]!);
    }
    let a = (rotate(v1, 1) + rotate(v2, 7) + rotate(v3, 12) + rotate(v4, 18) + tag) | 0;
    let b = (Math.imul(v1, 0x27d4eb2f) ^ Math.imul(v2, 0x165667b1) ^ (v3 + rotate(v4, 9)) ^ tag) | 0;
    for (; at < end; at++) {
      a = mixA(a, words[at]!);
      b = mixB(b, words[at]!);
    }
    this.a = finish(a);
    this.b = finish(b ^ seedB);
  }
}

/** A 64-bit hash of the state or of a part of it (a digest), as two 32-bit halves (lanes). */
export interface DigestLanes {
  readonly a: number;
  readonly b: number;
}

/** Formats a 64-bit hash of the state as 16 hexadecimal digits. */
export function hexOf({ a, b }: DigestLanes): string {
  return (a >>> 0).toString(16).padStart(8, '0') + (b >>> 0).toString(16).padStart(8, '0');
}
