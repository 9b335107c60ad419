import { escapeControls, hexOf } from '../format.ts';
import { decodeText, equalData } from './value-text.ts';

const PREVIEW_BYTES = 120;
/** The number of unchanged bytes that precede the first difference in a preview. */
const CONTEXT_BYTES = 32;
const WORD_BYTES_MAX = 6;

/** Moves an index back to the start of a UTF-8 sequence. */
function characterStart(data: Uint8Array, index: number): number {
  let start = index;
  while (start > 0 && index - start < 3 && ((data[start] ?? 0) & 0xc0) === 0x80) start--;
  return start;
}

/** Leading white space is made visible, because it may be all that has changed. */
function excerpt(bytes: Uint8Array, asHex = false): string {
  const text = asHex || bytes.includes(0) ? undefined : decodeText(bytes);
  if (text === undefined) return hexOf(bytes);
  const marked = text.replace(/^\s+/, (space) => escapeControls(space).replaceAll(' ', '·'));
  return escapeControls(marked.replace(/[ \t]*\r?\n[ \t]*/g, ' '));
}

/** One short line of a value, from the byte at `start`. It keeps no reference to the data. */
export function previewValue(data: Uint8Array | null, start = 0, asHex = false): string {
  if (data === null) return 'null';
  if (data.length === 0) return '""';
  const end = characterStart(data, start + PREVIEW_BYTES);
  return `${excerpt(data.subarray(start, end), asHex)}${end < data.length ? '…' : ''}`;
}

/** The index of the first difference, or of the word that contains it; 0 if there is none. */
function differenceStart(before: Uint8Array, after: Uint8Array): number {
  let common = 0;
  while (common < before.length && before[common] === after[common]) common++;
  if (common === before.length && common === after.length) return 0;
  const start = characterStart(before, common);
  if ([before, after].some((data) => /\s/.test(String.fromCharCode(data[start] ?? 0)))) return start;
  const preceding = String.fromCharCode(...before.subarray(Math.max(0, start - WORD_BYTES_MAX), start));
  return start - /\w*$/.exec(preceding)![0].length;
}

/** Both values start with `common`, and continue with `before` and `after`. */
export type ChangePreview = Readonly<Record<'common' | 'before' | 'after', string>>;

/**
 * Previews a change from its first difference on, because the beginnings of two versions of a
 * document are mostly equal. Undefined data gives `''`.
 */
export function previewChange(
  before: Uint8Array | null | undefined,
  after: Uint8Array | null | undefined,
): ChangePreview {
  const start = before && after ? differenceStart(before, after) : 0;
  const from = before ? characterStart(before, Math.max(0, start - CONTEXT_BYTES)) : 0;
  // A line break reads like the two characters of its escape, and no data like the text null.
  const asHex =
    before !== undefined &&
    after !== undefined &&
    previewValue(before, start) === previewValue(after, start) &&
    !equalData(before, after);
  return {
    common: before ? `${from > 0 ? '…' : ''}${excerpt(before.subarray(from, start))}` : '',
    before: before === undefined ? '' : previewValue(before, start, asHex),
    after: after === undefined ? '' : previewValue(after, start, asHex),
  };
}
