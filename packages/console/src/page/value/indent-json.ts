import { usesCrlf } from './value-text.ts';

/** A string, an empty object or array, a punctuation mark, or a number or keyword. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;
/** Deeper levels are not indented further, so that the result cannot grow quadratically. */
const DEPTH_MAX = 32;

/**
 * Indents valid JSON by two spaces, and changes only white space between tokens. Parsing and
 * printing would round 12345678901234567890, reorder numeric keys and drop duplicate keys.
 */
export function indentJson(text: string): string {
  const lineEnd = usesCrlf(text) ? '\r\n' : '\n';
  let depth = 0;
  const newLine = (): string => lineEnd + '  '.repeat(Math.min(depth, DEPTH_MAX));
  const parts = (text.match(TOKEN) ?? []).map((token) => {
    switch (token) {
      case '{':
      case '[':
        depth++;
        return token + newLine();
      case '}':
      case ']':
        depth--;
        return newLine() + token;
      case ',':
        return token + newLine();
      case ':':
        return ': ';
      default:
        return token.startsWith('"') ? token : token.replace(/\s/g, '');
    }
  });
  return (text.startsWith('\ufeff') ? '\ufeff' : '') + parts.join('') + (text.endsWith('\n') ? lineEnd : '');
}
