import { isThenable } from '../../base/is-thenable.js';
import { show } from '../../base/options/validate.js';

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

/**
 * Encodes a value of the application, as `JSON.stringify` does.
 *
 * @throws TypeError for a promise or a collection that would be stored as `{}`.
 */
export function stringify(json: unknown): string {
  const text = JSON.stringify(json) as string | undefined;
  // A replacer is several times slower, so it runs only if something may have been lost.
  return text === undefined || text.includes('{}') ? stringifyWith(json, (value) => value) : text;
}

/** The inverse of `parseExactly`. An edit must read back as given, so it also refuses NaN. */
export function stringifyExactly(json: unknown): string {
  const mark = newMark();
  const text = stringifyWith(json, (value, field) => {
    if (typeof value === 'number' && !Number.isFinite(value)) throw unrepresentable(field, value);
    return value instanceof RawNumber ? mark + value.digits : value;
  });
  return text.replace(new RegExp(`"${mark}(.*?)"`, 'g'), '$1');
}

function stringifyWith(json: unknown, replace: (value: unknown, field: string) => unknown): string {
  const fields = new Map<unknown, string>();
  const text = JSON.stringify(json, function (this: unknown, key, value: unknown) {
    const parent = fields.get(this);
    const field = parent ? `${parent}.${key}` : key;
    if (typeof value === 'object' && value !== null) {
      if (isThenable(value)) throw unrepresentable(field, value, '. Await it');
      if (hidesElements(value)) throw unrepresentable(field, value, '. Convert it to an array or a plain object');
      fields.set(value, field);
    }
    return replace(value, field);
  }) as string | undefined;
  if (text === undefined) throw unrepresentable('', json);
  return text;
}

/** Also true of iterators, and of the sets and maps of another realm, such as a Jest sandbox. */
function hidesElements(value: object): boolean {
  if (value instanceof Map || value instanceof Set) return true;
  const isIterable = Symbol.iterator in value || Symbol.asyncIterator in value;
  return isIterable && !('length' in value) && Object.keys(value).length === 0;
}

function unrepresentable(field: string, value: unknown, advice = ''): TypeError {
  return new TypeError(`${field || 'The value'} has no JSON representation: it is ${show(value)}${advice}`);
}

/** A prefix for numbers that travel as strings. It is random, so that no real string has it. */
function newMark(): string {
  return `raw${Math.random().toString(36).slice(2)}:`;
}
