import { isUtf8 } from 'node:buffer';

const LINE_FEED = 0x0a;

/**
 * Decodes a text file saved as UTF-8 (with or without a byte order mark) or as UTF-16 (with one),
 * and normalizes line endings to `\n`. Throws for any other encoding, because a wrong guess could
 * silently change the content.
 */
export function decodeText(bytes: Uint8Array): string {
  return decodeBytes(bytes).replaceAll(/\r\n?/g, '\n');
}

function decodeBytes(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return decodeUtf16(bytes, 'utf-16le');
  if (first === 0xfe && second === 0xff) return decodeUtf16(bytes, 'utf-16be');
  if (bytes.includes(0)) {
    throw new Error(
      'the file is not UTF-8 text: it contains zero bytes, like UTF-16 without a byte order mark; save it as UTF-8',
    );
  }
  if (isUtf8(bytes)) return new TextDecoder().decode(bytes);
  const line = lineThatIsNotUtf8(bytes);
  throw new Error(`line ${line} is not UTF-8 (it may use a Windows code page): save the file as UTF-8`);
}

function decodeUtf16(bytes: Uint8Array, encoding: 'utf-16le' | 'utf-16be'): string {
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    if (!text.includes('\0')) return text;
  } catch {
    // Invalid UTF-16: fall through to the error below.
  }
  throw new Error('the file starts with a UTF-16 byte order mark but is not valid UTF-16 text: save it as UTF-8');
}

/**
 * Returns the 1-based number of the first line that is not valid UTF-8. Lines can be checked
 * separately, because the line feed byte never occurs inside a multi-byte character.
 */
function lineThatIsNotUtf8(bytes: Uint8Array): number {
  for (let line = 1, from = 0; ; line++) {
    const end = bytes.indexOf(LINE_FEED, from);
    if (end < 0 || !isUtf8(bytes.subarray(from, end))) return line;
    from = end + 1;
  }
}
