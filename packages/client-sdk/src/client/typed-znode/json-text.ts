/** A number that JavaScript would print differently, such as a 64-bit id or `1.0`. */
export class RawNumber {
  readonly digits: string;

  constructor(digits: string) {
    this.digits = digits;
  }

  /** Whether a JavaScript number may lack some of the digits. */
  get mayBeRounded(): boolean {
    return this.digits.length > 15;
  }
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Decodes JSON as editors save it: UTF-8 with or without a byte-order mark, or UTF-16 with one.
 *
 * @throws SyntaxError for invalid bytes. Replacing them would change a string without notice.
 */
export function jsonText(data: Uint8Array | null): string {
  const encoding = data?.[0] === 0xff ? 'utf-16le' : data?.[0] === 0xfe ? 'utf-16be' : 'utf-8';
  const decoder = new TextDecoder(encoding, { fatal: true });
  try {
    return decoder.decode(data ?? undefined);
  } catch {
    throw new SyntaxError(`The JSON is not valid ${encoding.toUpperCase()}. Store it again as UTF-8`);
  }
}

/** Parses valid JSON without rounding a number. Node.js 20 does not give revivers the source. */
export function parseExactly(text: string): unknown {
  const mark = newMark();
  const marked = text.replace(STRING_OR_NUMBER, (token) =>
    token.startsWith('"') || String(Number(token)) === token ? token : `"${mark}${token}"`,
  );
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith(mark) ? new RawNumber(value.slice(mark.length)) : value,
  );
}

/** The inverse of `parseExactly`. It throws where `JSON.stringify` would lose a value silently. */
export function stringifyExactly(json: unknown): string {
  const mark = newMark();
  const text = JSON.stringify(json, (key, value: unknown) => {
    if (value instanceof Map || value instanceof Set || (typeof value === 'number' && !Number.isFinite(value)))
      throw new TypeError(`${key || 'The value'} has no JSON representation`);
    return value instanceof RawNumber ? mark + value.digits : value;
  }) as string | undefined;
  if (text === undefined) throw new TypeError('The value has no JSON representation');
  return text.replace(new RegExp(`"${mark}(.*?)"`, 'g'), '$1');
}

/** A prefix for numbers that travel as strings. It is random, so that no real string has it. */
function newMark(): string {
  return `raw${Math.random().toString(36).slice(2)}:`;
}
