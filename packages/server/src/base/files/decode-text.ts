import { isUtf8 } from 'node:buffer';

/**
 * Decodes a text file saved as UTF-8 (with or without a byte order mark) or as UTF-16 (with one),
 * and normalizes line endings to `\n`. Throws for any other encoding, because a wrong guess could
 * silently change the content.
 */
export function decodeText(bytes: Uint8Array): string {
  const mark = Buffer.from(bytes.subarray(0, 2)).toString('hex');
  const encoding = mark === 'fffe' ? 'utf-16le' : mark === 'feff' ? 'utf-16be' : 'utf-8';
  const text = new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n');
  if (text.includes('\0'))
    throw new Error('the file contains zero bytes, like UTF-16 without a byte order mark: save it as UTF-8');
  if (encoding === 'utf-8' ? isUtf8(bytes) : !text.includes('\ufffd')) return text;
  const line = text.slice(0, text.indexOf('\ufffd')).split('\n').length;
  throw new Error(`line ${line} is not UTF-8 (it may use a Windows code page): save the file as UTF-8`);
}
