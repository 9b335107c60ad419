/** Characters that are invisible or reorder text, and so cannot be shown or copied reliably. */
export const INVISIBLE = /([\p{C}\p{Zl}\p{Zp}]+)/u;

/**
 * Quotes one argument. Invisible characters are written as octal escapes for `printf`. The word
 * must not contain NUL or LF, which command substitution can drop; paths never do.
 */
export function shellQuote(word: string): string {
  if (/^[\w./:@%+,-]+$/.test(word)) return word;
  const quote = (part: string, index: number): string => {
    // In fish, a backslash inside single quotes can escape the closing quote, so it goes outside.
    if (index % 2 === 0) return part === '' ? '' : `'${part.replace(/['\\]/g, "'\\$&'")}'`;
    const escapes = [...new TextEncoder().encode(part)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`);
    return `"$(printf '${escapes.join('')}')"`;
  };
  return word.split(INVISIBLE).map(quote).join('') || "''";
}
