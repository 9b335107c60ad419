/**
 * Explains why JSON or YAML was refused, for options, policies, imports and values alike. Any of
 * them may hold a secret, so nothing here quotes the text.
 */

type Language = 'JSON' | 'YAML';

/** Common mistakes in pasted or generated text, and where each language forbids them. */
const MISTAKES: readonly ({ readonly advice: string } & Partial<Record<Language, RegExp>>)[] = [
  { advice: 'a Markdown code fence: remove the fences', JSON: /```|~~~/, YAML: /^ *(?:```|~~~)/ },
  {
    advice: 'a // comment: remove it',
    JSON: /\/\//,
    // Elsewhere, two slashes may be a part of a URL.
    YAML: /(?:^|[,{}[\]"]|\d[ \t])[ \t]*\/\//,
  },
  { advice: 'a /* comment: remove it', JSON: /\/\*/, YAML: /(?:^|[,{}\]"]|\d[ \t])[ \t]*\/\*/ },
  {
    advice: 'a no-break space: replace it with a plain space',
    JSON: /[\u00a0\u2007\u202f]/,
    // Between two words, it is a valid part of a value.
    YAML: /(?<![\p{L}\d])[\u00a0\u2007\u202f]|[\u00a0\u2007\u202f](?![\p{L}\d])/u,
  },
  { advice: 'NaN, which JSON does not allow: write a number, null or a string', JSON: /\bNaN\b/ },
  { advice: 'Infinity, which JSON does not allow: write a number, null or a string', JSON: /\bInfinity\b/ },
];

/** Strings and comments, which may contain anything. One that is not closed ends with its line. */
const FREE_TEXT: Readonly<Record<Language, RegExp>> = {
  JSON: /"[^"\\]*(?:\\.[^"\\]*)*"?/g,
  YAML: /(?<![\p{L}\d])(?:"[^"\\]*(?:\\.[^"\\]*)*"?|'[^']*'?)|(?:^|[ \t])#.*/gu,
};
const BLOCK_SCALAR_HEADER = /(?:^|[:-] +)[|>][-+\d]{0,2}\s*$/;
/** Limits the time for the patterns, because a minified file is a single line. */
const LINE_CHARS_MAX = 10_000;

/**
 * Names the first common mistake that is hard to see, or that parsers do not name. Call it only for
 * a text that was refused: it does not decide whether a text is valid.
 *
 * @param text - Whole lines, or for JSON any part that begins outside a string.
 * @param firstLine - The number of the line on which `text` begins.
 * @returns A clause to append to the error, such as `; line 3 contains ...`, or else `''`.
 */
export function mistakeHint(language: Language, text: string, firstLine = 1): string {
  /** Lines that are indented further than this are the content of a YAML block scalar. */
  let headerIndent = Infinity;
  for (const [index, line] of text.split('\n').entries()) {
    const indent = line.search(/[^ \r]/);
    if (indent < 0 || indent > headerIndent) continue;
    const syntax = line
      .slice(0, LINE_CHARS_MAX)
      .replace(FREE_TEXT[language], (free) => (/^\s*#/.test(free) ? '' : '""'));
    const mistake = MISTAKES.find((each) => each[language]?.test(syntax));
    if (mistake !== undefined) return `; line ${firstLine + index} contains ${mistake.advice}`;
    headerIndent = language === 'YAML' && BLOCK_SCALAR_HEADER.test(syntax) ? indent : Infinity;
  }
  return '';
}

/** A message of the `yaml` package, without the text that it quotes, mostly after a colon. */
export function yamlReason(message: string): string {
  return message.replace(/(?:(?<=[\w)]):|(?<=^Invalid escape sequence)) .*$| !\S*/gs, '');
}
