import { TextDecoder } from 'node:util';
import { orElse } from './or-else.ts';

/** The supported encodings of text files. */
export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** The encoding of a text, and the length of its byte-order mark. */
interface Beginning {
  readonly encoding: Encoding;
  readonly markBytes: number;
}

/** The number of bytes needed to detect the encoding. */
const BEGINNING_BYTES = 3;

/**
 * Detects the encoding from the first bytes. Without a byte-order mark, a zero byte in the first
 * character indicates UTF-16, because our inputs start with ASCII and contain no NUL.
 */
function beginningOf(bytes: Uint8Array): Beginning {
  const [a, b, c] = bytes;
  if (a === 0xef && b === 0xbb && c === 0xbf) return { encoding: 'utf-8', markBytes: 3 };
  if (a === 0xff && b === 0xfe) return { encoding: 'utf-16le', markBytes: 2 };
  if (a === 0xfe && b === 0xff) return { encoding: 'utf-16be', markBytes: 2 };
  if (a !== undefined && a !== 0 && b === 0) return { encoding: 'utf-16le', markBytes: 0 };
  if (a === 0 && b !== undefined && b !== 0) return { encoding: 'utf-16be', markBytes: 0 };
  return { encoding: 'utf-8', markBytes: 0 };
}

/** The chunks of a file or pipe without the byte-order mark, each with the encoding of all. */
export async function* withEncoding(
  input: AsyncIterable<Uint8Array | string>,
): AsyncGenerator<[Uint8Array, Encoding], void> {
  let head: Uint8Array = new Uint8Array(0);
  let beginning: Beginning | undefined;
  for await (const each of input) {
    const chunk = typeof each === 'string' ? Buffer.from(each) : each;
    if (beginning !== undefined) yield [chunk, beginning.encoding];
    else {
      head = Buffer.concat([head, chunk]);
      // Do not wait for a third byte if the user has typed one letter and Enter.
      if (head.length < BEGINNING_BYTES && head[1] !== 0x0a) continue;
      beginning = beginningOf(head);
      yield [head.subarray(beginning.markBytes), beginning.encoding];
    }
  }
  if (beginning === undefined) yield [head.subarray(beginningOf(head).markBytes), beginningOf(head).encoding];
}

/** A decoder that keeps byte-order marks. If `fatal`, it throws a TypeError for invalid bytes. */
export function decoderOf(encoding: Encoding, fatal = true): TextDecoder {
  return new TextDecoder(encoding, { fatal, ignoreBOM: true });
}

/** The text of a whole file; undefined when it is neither UTF-8 nor UTF-16. */
export function decodeText(bytes: Uint8Array): string | undefined {
  const { encoding, markBytes } = beginningOf(bytes);
  return orElse(() => decoderOf(encoding).decode(bytes.subarray(markBytes)), undefined);
}

/** Small binary files are often valid UTF-8, but text has no controls other than tab, LF and CR. */
// eslint-disable-next-line no-control-regex -- control characters are what it looks for
const CONTROL = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f]/;

/** The text of a file that may also be binary; undefined if it is. */
export function decodeIfText(bytes: Uint8Array): string | undefined {
  // Without a byte-order mark, a zero byte more likely means binary data than UTF-16.
  const text = beginningOf(bytes).markBytes === 0 && bytes.includes(0) ? undefined : decodeText(bytes);
  return text === undefined || CONTROL.test(text) ? undefined : text;
}

export type InvisibleBytes = 'a byte-order mark' | 'CRLF line ends' | 'CR line ends';

/** Names the invisible bytes that some editors add, if this is a text file that has them. */
export function invisibleBytesOf(bytes: Uint8Array): InvisibleBytes[] {
  const hasMark = beginningOf(bytes).markBytes > 0;
  const text = hasMark || bytes.includes(13) ? decodeIfText(bytes) : undefined;
  if (text === undefined) return [];
  return [
    ...(hasMark ? ['a byte-order mark' as const] : []),
    ...(text.includes('\r\n') ? ['CRLF line ends' as const] : []),
    ...(/\r(?!\n)/.test(text) ? ['CR line ends' as const] : []),
  ];
}
