/** A word as `shellQuote` writes it: of plain characters, quoted parts, escapes and `printf`. */
const WORD = /(?:'[^']*'|\\['\\]|"\$\(printf '[\\\d]+'\)"|[^\s'"\\])+/g;
const PART = /"\$\(printf '([\\\d]+)'\)"|'([^']*)'|\\(.)/g;

/**
 * Rewrites the words of a POSIX command line that PowerShell would misread. It takes a comma for a
 * list, a leading @ for a variable, and a backslash for an ordinary character, and it drops `--`.
 */
export function forPowerShell(line: string): string {
  return line.replace(WORD, (word) => (/['\\,]|^@|^--$/.test(word) ? quote(unquote(word)) : word));
}

function unquote(word: string): string {
  return word.replace(PART, (_, octal?: string, quoted?: string, escaped?: string) => {
    const bytes = octal?.match(/\d+/g)?.map((digits) => Number.parseInt(digits, 8));
    return bytes ? Buffer.from(bytes).toString() : (quoted ?? escaped ?? '');
  });
}

/** Prefers forms that POSIX shells read alike, because the shell is only a guess. */
function quote(text: string): string {
  // PowerShell also ends a string at a typographic quote.
  if (!/["$`!\u201c-\u201e\p{C}\p{Zl}\p{Zp}]|\\(?:\\|$)/u.test(text)) return `"${text}"`;
  if (!/['\u2018-\u201b\p{C}\p{Zl}\p{Zp}]/u.test(text)) return `'${text}'`;
  const escape = (special: string): string =>
    special.replace(/[^]/g, (unit) => `$([char]0x${unit.charCodeAt(0).toString(16)})`);
  return `"${text.replace(/["$`\u201c-\u201e\p{C}\p{Zl}\p{Zp}]/gu, escape)}"`;
}
