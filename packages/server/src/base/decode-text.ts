import { isUtf8 } from 'node:buffer';

const LINE_FEED = 0x0a;

/**
 * The text of a file, however it was saved: UTF-8 with or without a byte order mark, or UTF-16 with
 * one; any kind of line ends. Throws an Error that says what it is when it is anything else: a text
 * that was guessed could be another text.
 */
export function decodeText(bytes: Uint8Array): string {
  return decodeBytes(bytes).replaceAll(/\r\n?/g, '\n');
}

function decodeBytes(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return decodeUtf16(bytes, 'utf-16le');
  if (first === 0xfe && second === 0xff) return decodeUtf16(bytes, 'utf-16be');
  if (bytes.includes(0)) {
    throw new Error('it is no UTF-8 text: it holds zero bytes, as UTF-16 without its mark does; save it as UTF-8');
  }
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes);
  const line = lineThatIsNotUtf8(bytes);
  throw new Error(`line ${line} is not UTF-8, but perhaps of a Windows code page: save the file as UTF-8`);
}

function decodeUtf16(bytes: Uint8Array, encoding: 'utf-16le' | 'utf-16be'): string {
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    if (!text.includes('\0')) return text;
  } catch {
    // Half a character: said below.
  }
  throw new Error('it begins as a text in UTF-16 does, and goes on otherwise: save it as UTF-8');
}

/**
 * Counted from 1. A line feed is no part of a longer character in UTF-8, so lines can be judged one
 * by one.
 */
function lineThatIsNotUtf8(bytes: Uint8Array): number {
  for (let line = 1, from = 0; ; line++) {
    const end = bytes.indexOf(LINE_FEED, from);
    if (end < 0 || !isUtf8(bytes.subarray(from, end))) return line;
    from = end + 1;
  }
}
