/** Read-only renderings of values: a hex dump, and the two sides of a diff. */
import { escapeControls } from '../format.ts';
import { decodeText, toDocument, usesCrlf } from './value-text.ts';

/** A dump is almost five times as large as the bytes, so only this many are shown. */
export const HEX_BYTES_MAX = 1_048_576;

/** Characters that show nothing or reorder text, except LF and tab. */
export const INVISIBLE =
  // eslint-disable-next-line no-control-regex -- it looks for control characters
  /[\0-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060\u2066-\u2069\ufeff\ufff9-\ufffc]/g;

/** The escape of an {@link INVISIBLE} character, in the notation of `escapeControls`. */
export function escapeCharacter(character: string): string {
  const escaped = escapeControls(character);
  return escaped === character ? `\\u{${character.charCodeAt(0).toString(16)}}` : escaped;
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** Lines of 16 bytes: the offset, the bytes, and their ASCII characters. */
export function hexDump(data: Uint8Array | null): string {
  if (data === null) return '';
  const lines: string[] = [];
  for (let offset = 0; offset < Math.min(data.length, HEX_BYTES_MAX); offset += 16) {
    let hex = '';
    let ascii = '';
    for (const byte of data.subarray(offset, offset + 16)) {
      hex += `${HEX[byte]} `;
      ascii += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.';
    }
    lines.push(`${offset.toString(16).padStart(6, '0')}  ${hex.padEnd(48)} ${ascii}`);
  }
  return lines.join('\n');
}

export interface DiffSides {
  readonly before: string;
  readonly after: string;
  readonly isHex: boolean;
}

/**
 * The texts to compare. Control characters are escaped, so that every difference is visible, also
 * one of line ends. Values are compared as hex dumps if one is not text, or if escaping would hide
 * the difference.
 */
export function diffSides(before: Uint8Array | null, after: Uint8Array | null, asBytes: boolean): DiffSides {
  const [oldText, newText] = asBytes ? [] : [decodeText(before), decodeText(after)];
  if (oldText !== undefined && newText !== undefined) {
    const isCrlf = [oldText, newText].every((text) => usesCrlf(text) || !text.includes('\n'));
    const show = (text: string): string => toDocument(text, isCrlf).replace(INVISIBLE, escapeCharacter);
    const sides = { before: show(oldText), after: show(newText), isHex: false };
    if (sides.before !== sides.after || oldText === newText) return sides;
  }
  return { before: hexDump(before), after: hexDump(after), isHex: true };
}
