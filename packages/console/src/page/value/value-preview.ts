import { escapeControls, hexOf } from '../format.js';
import { decodeText } from './value-text.js';

const PREVIEW_BYTES = 120;
/** The number of unchanged bytes that precede the first difference in a preview. */
const CONTEXT_BYTES = 16;

/** Moves an index back to the start of a UTF-8 sequence. */
function characterStart(data: Uint8Array, index: number): number {
  let start = index;
  while (start > 0 && index - start < 3 && ((data[start] ?? 0) & 0xc0) === 0x80) start--;
  return start;
}

function excerpt(bytes: Uint8Array): string {
  const text = bytes.includes(0) ? undefined : decodeText(bytes);
  if (text !== undefined) return escapeControls(text.replace(/[ \t]*\r?\n[ \t]*/g, ' '));
  return hexOf(bytes);
}

/** One short line of a value, from the byte at `from`. It keeps no reference to the data. */
export function previewValue(data: Uint8Array | null, from = 0): string {
  if (data === null) return 'null';
  if (data.length === 0) return '""';
  const start = characterStart(data, from);
  const end = characterStart(data, start + PREVIEW_BYTES);
  return `${start > 0 ? '…' : ''}${excerpt(data.subarray(start, end))}${end < data.length ? '…' : ''}`;
}

/**
 * Previews of a value before and after a change. Both start shortly before the first difference,
 * because the beginnings of two versions of a document are mostly equal. Undefined data gives `''`.
 */
export function previewChange(
  before: Uint8Array | null | undefined,
  after: Uint8Array | null | undefined,
): { before: string; after: string } {
  let from = 0;
  if (before && after) {
    let common = 0;
    while (common < before.length && before[common] === after[common]) common++;
    const isEqual = common === before.length && common === after.length;
    if (!isEqual && common > 2 * CONTEXT_BYTES) from = common - CONTEXT_BYTES;
  }
  return {
    before: before === undefined ? '' : previewValue(before, from),
    after: after === undefined ? '' : previewValue(after, from),
  };
}
