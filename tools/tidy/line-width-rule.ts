/** The rule on wide text: prose in pages and comments wraps at 100 columns. */
import { isGenerated, type Finding, type SourceFile } from './repository.ts';

const columnsMax = 100;

const isSource = (path: string): boolean => /\.(?:ts|tsx|mts|cts|js|mjs|cjs|proto|go|java)$/.test(path);

/**
 * Tables, code (fenced, or in comments four blanks deep) and single long words, such as addresses,
 * cannot be wrapped.
 */
export function wideLines(file: SourceFile): Finding[] {
  const isPage = file.path.endsWith('.md');
  if (isGenerated(file.path) || file.path.startsWith('proto-vendor/') || !(isPage || isSource(file.path))) return [];
  let isCode = false;
  return file.text.split('\n').flatMap((text, index) => {
    if ((isPage ? /^\s*(?:```|~~~)/ : /^\s*\* ```\w*$/).test(text)) isCode = !isCode;
    if (text.length <= columnsMax || isCode) return [];
    const prose = isPage ? /^(?!\s*(?:\||!\[|<))\s*(?:[-*]|\d+\.|>)?\s*(.*)$/ : /^\s*(?:\/\/|\/?\*+) {0,3}(?! )(.*)$/;
    const words = prose.exec(text)?.[1];
    const start = text.length - (words?.length ?? 0);
    if (words === undefined || !words.slice(0, columnsMax + 1 - start).includes(' ')) return [];
    return [{ path: file.path, line: index + 1, message: `is wider than ${columnsMax} columns: wrap it` }];
  });
}
