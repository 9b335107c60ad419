import type { TextDecoder } from 'node:util';
import { noBreakSpaceHint } from '@zkl/console/internal';
import type { Token } from 'stream-json/core/parser.js';
import { decoderOf, withEncoding } from '../base/decode-text.ts';

export type { Token };

/** A position in a text. Both numbers start at 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** The input is not what was expected at this position. */
export class InputProblem extends Error {
  override readonly name = 'InputProblem';
  readonly position: Position;

  constructor(message: string, position: Position) {
    super(message);
    this.position = position;
  }
}

/** Longer than the base64 form of the largest value that any cluster accepts. */
const STRING_CHARS_MAX = 2 ** 25;
const PIECE_END = /[,:{}[\]\n]/g;
const TOKEN_START = /[^ \t\r\n,]/;
/** How much of the text after the last token is kept to explain an error. */
const PENDING_CHARS_MAX = 1_000;

/**
 * Parses one JSON document in UTF-8 or UTF-16, and calls `onToken` with each token and the position
 * at which it starts. stream-json reports no positions, so it is given one piece of the text at a
 * time, each of which ends after a punctuation mark or a line.
 *
 * @throws InputProblem
 */
export async function parseJson(
  input: AsyncIterable<Uint8Array>,
  onToken: (token: Token, position: Position) => void,
): Promise<void> {
  const { jsonParser } = await import('stream-json/core/parser.js');
  const parse = jsonParser({ streamValues: false, maxPackedLength: STRING_CHARS_MAX });
  let [line, column, depth] = [1, 1, 0];
  /** Where the text that has not become a token yet starts. */
  let pending: Position | undefined;
  let pendingText = '';
  let hasBegun = false;
  const hint = (): string => (pending ? noBreakSpaceHint(pendingText, pending.line) : '');
  const add = (piece: string): void => {
    const offset = pending ? -1 : piece.search(TOKEN_START);
    if (offset >= 0) [pending, pendingText] = [{ line, column: column + offset }, piece];
    else if (pending && pendingText.length < PENDING_CHARS_MAX) pendingText += piece;
    let tokens: readonly Token[];
    try {
      tokens = (parse(piece) as { values?: Token[] }).values ?? [];
    } catch (error) {
      throw new InputProblem(`invalid JSON: ${syntaxProblem(error as Error)}${hint()}`, pending ?? { line, column });
    }
    for (const token of tokens) {
      if (token.name === 'startObject' || token.name === 'startArray') depth += 1;
      if (token.name === 'endObject' || token.name === 'endArray') depth -= 1;
      onToken(token, pending ?? { line, column });
      hasBegun = true;
    }
    if (tokens.length > 0) pending = undefined;
    if (piece.endsWith('\n')) [line, column] = [line + 1, 1];
    else column += piece.length;
  };
  for await (const { text, isInvalid } of decode(input)) {
    for (let start = 0, end; start < text.length; start = end) {
      PIECE_END.lastIndex = start;
      end = PIECE_END.test(text) ? PIECE_END.lastIndex : text.length;
      add(text.slice(start, end));
    }
    if (isInvalid) throw new InputProblem('the text is neither UTF-8 nor UTF-16', { line, column });
  }
  if (hasBegun && depth === 0) return;
  const problem = hasBegun || pending ? 'the input ends in the middle of the JSON document' : 'the input is empty';
  throw new InputProblem(problem + hint(), { line, column });
}

function syntaxProblem({ message }: Error): string {
  if (message.includes('maxPackedLength')) return 'the string is too long for a znode';
  return message
    .replace(/^parser( cannot parse input)?: /i, '')
    .replace('escaped characters', 'the string is not closed, or has a control character or an invalid escape');
}

/** Yields the text of the input. If a part is invalid, the last item has the text before it. */
async function* decode(input: AsyncIterable<Uint8Array>): AsyncGenerator<{ text: string; isInvalid?: true }> {
  let decoder: TextDecoder | undefined;
  /** Decodes the same bytes without throwing, which shows where the first invalid one is. */
  let lenient: TextDecoder | undefined;
  const next = (bytes: Uint8Array | undefined, stream: boolean): { text: string; isInvalid?: true } => {
    const text = lenient!.decode(bytes, { stream });
    try {
      decoder!.decode(bytes, { stream });
      return { text };
    } catch {
      return { text: text.slice(0, text.indexOf('\ufffd')), isInvalid: true };
    }
  };
  for await (const [bytes, encoding] of withEncoding(input)) {
    decoder ??= decoderOf(encoding);
    lenient ??= decoderOf(encoding, false);
    yield next(bytes, true);
  }
  yield next(undefined, false);
}
