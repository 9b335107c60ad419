import { UsageError } from '../output/explain-error.ts';

/** One word of a line: its unquoted text, and the offset of its raw text in the line. */
export interface Word {
  readonly text: string;
  readonly start: number;
}

type Quote = "'" | '"';

/** For each kind of quote, the characters that a backslash escapes within it, and their meaning. */
export type Escapes = Readonly<Record<Quote, Readonly<Record<string, string>>>>;

const OWN_ESCAPES: Escapes = { "'": {}, '"': { n: '\n', t: '\t', '"': '"', '\\': '\\' } };

/** A tokenized line. `open` is set if the line ends inside quotes or with a lone backslash. */
export interface SplitLine {
  readonly words: readonly Word[];
  readonly open: Quote | '\\' | undefined;
  /** Whether the line ends with whitespace, so that the next character starts a new word. */
  readonly endsBetweenWords: boolean;
}

/**
 * Splits a line into words like a POSIX shell, but without expansions. Whitespace separates words,
 * and '...' is literal. Inside "...", the escapes are `\"`, `\\`, `\n` and `\t`. Outside quotes, a
 * backslash makes the next character literal. `""` is an empty word, and a word that starts with
 * `#` starts a comment.
 *
 * @param escapes - The escapes within quotes, for a line of another shell.
 */
export function splitWords(line: string, escapes = OWN_ESCAPES): SplitLine {
  const words: Word[] = [];
  let position = 0;
  for (;;) {
    while (isBlank(line[position])) position += 1;
    if (position >= line.length || line[position] === '#') return { words, open: undefined, endsBetweenWords: true };
    const word = readWord(line, position, escapes);
    words.push({ text: word.text, start: position });
    position = word.end;
    if (position >= line.length) return { words, open: word.open, endsBetweenWords: false };
  }
}

/** @throws UsageError for a word like `{"a":1}`, whose quotes were meant as data. */
export function refuseUnquotedJson(line: string): void {
  const losesQuotes = ({ text, start }: Word): boolean =>
    /^[{[]/.test(text) && line[start] !== "'" && readWord(line, start, OWN_ESCAPES).hasInnerQuote === true;
  if (splitWords(line).words.some(losesQuotes))
    throw new UsageError(
      'the quotes would be removed from a word that starts with { or [',
      `Put JSON in single quotes: '{"a": 1}'.`,
    );
}

/**
 * Whether a word spans lines without being quoted from start to end, apart from a `name=`. Its
 * quotes then probably belong to different commands, as with `it's` on two lines.
 */
export function hasStrayQuote(text: string): boolean {
  return splitWords(text).words.some(({ start }) => {
    const raw = text.slice(start, readWord(text, start, OWN_ESCAPES).end);
    return raw.includes('\n') && !/^(?:[\w-]+=)?['"].*['"]$/s.test(raw);
  });
}

/** Splits the text before the cursor into the finished words and the one being typed. */
export function splitAtCursor(
  line: string,
  escapes?: Escapes,
): { readonly before: readonly Word[]; readonly current: Word; readonly open: SplitLine['open'] } {
  const { words, open, endsBetweenWords } = splitWords(line, escapes);
  const current = (endsBetweenWords ? undefined : words.at(-1)) ?? { text: '', start: line.length };
  return { before: endsBetweenWords ? words : words.slice(0, -1), current, open };
}

/**
 * Returns what to type so that `text` is added to an unfinished word, and an open quote is closed.
 * The result is valid in POSIX shells too.
 *
 * @param special - Matches, globally, each character that needs a backslash outside quotes.
 */
export function continueWord(text: string, open: SplitLine['open'], special: RegExp): string {
  // Leaving the quotes for a character avoids the rules within them, such as bash's for `!`.
  if (open === "'") return `${text.replaceAll("'", "'\\''")}'`;
  if (open === '"') return `${text.replace(/["\\$`!]/g, '"\\$&"')}"`;
  const escaped = open === '\\' ? 1 : 0;
  return text.slice(0, escaped) + text.slice(escaped).replace(special, '\\$&');
}

interface RawWord {
  readonly text: string;
  readonly end: number;
  /** Whether a quote opens after the first character of a complete word. */
  readonly hasInnerQuote?: boolean;
  readonly open: SplitLine['open'];
}

function readWord(line: string, start: number, escapes: Escapes): RawWord {
  let text = '';
  let position = start;
  let hasInnerQuote = false;
  while (position < line.length && !isBlank(line[position])) {
    const character = line[position] as string;
    if (character === "'" || character === '"') {
      hasInnerQuote ||= position > start;
      const quoted = readQuoted(line, position + 1, character, escapes);
      text += quoted.text;
      position = quoted.end;
      if (quoted.open) return { text, end: position, open: quoted.open };
    } else if (character === '\\') {
      if (position + 1 === line.length) return { text, end: line.length, open: '\\' };
      text += line[position + 1];
      position += 2;
    } else {
      const run = runAt(line, position, /[^ \t\r\n'"\\]*/y);
      text += run;
      position += run.length;
    }
  }
  return { text, end: position, open: undefined, hasInnerQuote };
}

function readQuoted(line: string, start: number, quote: Quote, escapes: Escapes): RawWord {
  let text = '';
  for (let position = start; position < line.length; position += 1) {
    const character = line[position] as string;
    if (character === quote) return { text, end: position + 1, open: undefined };
    const escaped = character === '\\' ? escapes[quote][line[position + 1] ?? ''] : undefined;
    const run = escaped ?? character + runAt(line, position + 1, /[^'"\\]*/y);
    text += run;
    position += escaped === undefined ? run.length - 1 : 1;
  }
  return { text, end: line.length, open: quote };
}

/** A word that grew by single characters would take about 30 bytes for each of them. */
function runAt(line: string, position: number, sticky: RegExp): string {
  sticky.lastIndex = position;
  return sticky.exec(line)?.[0] ?? '';
}

function isBlank(character: string | undefined): boolean {
  return character === ' ' || character === '\t' || character === '\r' || character === '\n';
}
