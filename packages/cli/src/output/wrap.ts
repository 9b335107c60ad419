import { stripVTControlCharacters } from 'node:util';

const widthOf = (text: string): number => stripVTControlCharacters(text).length;

/**
 * Wraps text at spaces to `width`. A longer word gets its own line. Every line, including the
 * first, starts with `indent`.
 */
export function wrap(text: string, width: number, indent = ''): string {
  return indent + fill(text.split(' '), width - indent.length).join(`\n${indent}`);
}

/** A word. A "value" or a `command` counts as one, because a line break would change it. */
const WORD = /(?:"(?:[^"\\]|\\.)*"|`[^`]*`|[^ ])+|(?<= )(?= )/g;

/**
 * Breaks the lines that are wider than the terminal between words. Continuation lines are aligned
 * with the text after the line's indentation or label, which ends with two spaces.
 */
export function fitLines(text: string, columns: number | undefined): string {
  if (columns === undefined) return text;
  const fit = (line: string): string => {
    // A line of more than a screenful is data, which is not worth the time.
    if (widthOf(line) <= columns || line.length > 50 * columns) return line;
    const label = /^ *(?:\S.*? {2,})?/.exec(line)?.[0] ?? '';
    const head = widthOf(label) <= columns / 3 ? label : '';
    const lines = fill(line.slice(head.length).match(WORD) ?? [], columns - widthOf(head));
    return head + lines.join(`\n${' '.repeat(widthOf(head))}`);
  };
  return text.split('\n').map(fit).join('\n');
}

function fill(words: readonly string[], width: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of words) {
    if (line !== '' && widthOf(line) + 1 + widthOf(word) > width) {
      lines.push(line);
      line = word;
    } else line = line === '' ? word : `${line} ${word}`;
  }
  return [...lines, line];
}
