import { isUtf8 } from 'node:buffer';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { TextDecoder } from 'node:util';
import { VALUE_BYTES_LIMIT_MAX } from '@zkl/client-sdk/internal/tools';
import { UsageError } from '../output/explain-error.ts';
import { decoderOf, withEncoding } from '../base/decode-text.ts';

/** One line of text, without its line terminator. */
export interface TextLine {
  /** From 1. */
  readonly number: number;
  /** Undefined if the bytes are not valid in the detected encoding. */
  readonly text: string | undefined;
}

/** The largest value that a cluster can allow, with an escape for each of its characters. */
const LINE_BYTES_MAX = 2 * VALUE_BYTES_LIMIT_MAX;

/**
 * Yields the lines of a file or pipe as they arrive. Accepts UTF-8, and UTF-16 as saved by Windows
 * tools, with or without a byte-order mark. Only LF, CRLF and CR end a line, because other Unicode
 * line separators may be part of a value.
 */
export async function* textLines(input: AsyncIterable<Uint8Array | string>): AsyncGenerator<TextLine, void> {
  let utf16: TextDecoder | undefined;
  /** UTF-8 with one character for each byte, so that each line can be validated by itself. */
  async function* bytesAsText(): AsyncGenerator<string> {
    let lineBytes = 0;
    for await (const [bytes, encoding] of withEncoding(input)) {
      if (encoding !== 'utf-8') utf16 ??= decoderOf(encoding, false);
      const utf8 = Buffer.from(utf16?.decode(bytes, { stream: true }) ?? bytes);
      lineBytes = utf8.includes('\n') || utf8.includes('\r') ? 0 : lineBytes + utf8.length;
      if (lineBytes > LINE_BYTES_MAX) throw new UsageError('a line is too long for any znode', 'Split the data.');
      // After an empty chunk, readline would take the halves of a CRLF for two line ends.
      if (utf8.length > 0) yield utf8.toString('latin1');
    }
    yield Buffer.from(utf16?.decode() ?? '').toString('latin1');
  }
  const source = Readable.from(bytesAsText());
  let number = 0;
  try {
    for await (const line of createInterface({ input: source, crlfDelay: Infinity })) {
      const bytes = Buffer.from(line, 'latin1');
      // Concatenated files can have a byte-order mark at the start of any line.
      const text = bytes.toString().replace(/^\ufeff/, '');
      const isValid = utf16 === undefined ? isUtf8(bytes) : !text.includes('\ufffd');
      yield { number: ++number, text: isValid ? text : undefined };
    }
  } finally {
    source.destroy();
  }
}

/** Returns the text of a line. @throws UsageError if it could not be decoded. */
export function requireText({ number, text }: TextLine): string {
  if (text !== undefined) return text;
  throw new UsageError(
    `line ${number} is neither UTF-8 nor UTF-16: the file probably uses a legacy encoding`,
    'Save the file as UTF-8.',
  );
}
