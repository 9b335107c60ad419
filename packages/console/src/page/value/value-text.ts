/** Converts between the bytes of a value and the text in the editor, without changing a byte. */

export type Language = 'JSON' | 'YAML' | 'Text';
export type Format = Language | 'Bytes';

/** By default, TextDecoder drops a byte order mark and replaces invalid sequences. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

/** The value as text; undefined if it is not valid UTF-8. Null is the empty text. */
export function decodeText(data: Uint8Array | null): string | undefined {
  try {
    return data === null ? '' : decoder.decode(data);
  } catch {
    return undefined;
  }
}

export function encodeText(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Null equals only null. */
export function equalData(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  return a.length === b.length && a.every((byte, index) => byte === b[index]);
}

/** Whether the text has line ends, and all of them are CRLF. */
export function usesCrlf(text: string): boolean {
  return text.includes('\r\n') && !/(?<!\r)\n/.test(text);
}

/**
 * The editor splits lines at LF only. If all line ends are CRLF, their CRs are removed here and
 * restored by {@link fromDocument}. In any other text, a CR stays as a visible character.
 */
export function toDocument(text: string, isCrlf: boolean): string {
  return isCrlf ? text.replaceAll('\r\n', '\n') : text;
}

export function fromDocument(document: string, isCrlf: boolean): string {
  return isCrlf ? document.replaceAll('\n', '\r\n') : document;
}

/** The smallest single replacement that turns `before` into `after`. */
export function replacement(before: string, after: string): { from: number; to: number; insert: string } {
  const shorter = Math.min(before.length, after.length);
  let from = 0;
  while (from < shorter && before[from] === after[from]) from++;
  let suffix = 0;
  while (suffix < shorter - from && before.at(-1 - suffix) === after.at(-1 - suffix)) suffix++;
  return { from, to: before.length - suffix, insert: after.slice(from, after.length - suffix) };
}

/** Why the text is not JSON; undefined if it is. A byte order mark is allowed. */
export function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text.replace(/^\ufeff/, ''));
    return undefined;
  } catch (error) {
    return (error as SyntaxError).message;
  }
}

/** Guesses the format of a value from the znode's name and the content. */
export function detectFormat(path: string, text: string | undefined): Format {
  if (text === undefined || text.includes('\0')) return 'Bytes';
  if (path.endsWith('.json') || (/^\s*[[{]/.test(text) && jsonProblem(text) === undefined)) return 'JSON';
  const startsLikeYaml = /^(?:#.*\r?\n)*(?:---\r?\n|[\w-]+:(?: .*)?\r?\n[\s\w#-])/.test(text.slice(0, 4_096));
  return /\.ya?ml$/.test(path) || startsLikeYaml ? 'YAML' : 'Text';
}

/** Like {@link detectFormat}, for a text that is not stored yet: broken JSON counts as JSON. */
export function detectNewFormat(path: string, text: string | undefined): Format {
  const format = detectFormat(path, text);
  return format === 'Text' && /^\s*(?:\{\s*(?:["']|\w+:)|\[\s*(?:["{]|\d+,))/.test(text!) ? 'JSON' : format;
}
