import { KIND_SET } from './reply-layout.ts';
import type { Zxid } from '../stat.ts';
import { STAT_BYTES } from '../encoding/stat-codec.ts';

/**
 * The number of uint32 words in the result of a set, after its kind byte: the zxid, then the stat
 * as `writeStat` writes it.
 */
export const SET_RESULT_WORDS = 2 + STAT_BYTES / 4;

/** The size of the encoded result of a set, in bytes. */
export const SET_RESULT_BYTES = 1 + 4 * SET_RESULT_WORDS;

const LITTLE_ENDIAN = /* @__PURE__ */ (() => new Uint8Array(new Uint32Array([1]).buffer)[0] === 1)();

/**
 * Writes the result of a set into `target`, starting at word `at`. It produces the same bytes as
 * `writeResult` without creating a result object. `words` holds the result's SET_RESULT_WORDS
 * words. The last word written is padded with zeros.
 */
export function packSetResult(words: Int32Array, target: Int32Array, at: number): void {
  // The kind is one byte: each word begins in the last bytes of one, and ends in the first byte of
  // the next.
  let carry = KIND_SET;
  for (let i = 0; i < SET_RESULT_WORDS; i++) {
    const word = words[i]!;
    target[at + i] = carry | (word << 8);
    carry = word >>> 24;
  }
  target[at + SET_RESULT_WORDS] = carry;
  if (!LITTLE_ENDIAN) swapBytes(target, at, at + SET_RESULT_WORDS);
}

/**
 * Returns the zxid of an encoded result if it is a complete result of a set, and otherwise
 * undefined. It does not decode the rest.
 */
export function zxidOfSetResult(bytes: Uint8Array): Zxid | undefined {
  if (bytes.length !== SET_RESULT_BYTES || bytes[0] !== KIND_SET) return undefined;
  return { epoch: uint32At(bytes, 1), counter: uint32At(bytes, 5) };
}

function uint32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}

function swapBytes(words: Int32Array, first: number, last: number): void {
  const view = new DataView(words.buffer, words.byteOffset, words.byteLength);
  for (let at = first; at <= last; at++) view.setInt32(4 * at, words[at]!, true);
}
