import { isThenable } from '../../base/promises/is-thenable.ts';
import { describeValue } from '../../base/options/validate.ts';
import type { FieldPath } from './value-shape.ts';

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

/** Parses valid JSON without rounding a number. Not every browser gives revivers the source. */
export function parseExactly(text: string): unknown {
  const mark = newMark();
  const marked = text.replace(STRING_OR_NUMBER, (token) =>
    token.startsWith('"') || String(Number(token)) === token ? token : `"${mark}${token}"`,
  );
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith(mark) ? new RawNumber(value.slice(mark.length)) : value,
  );
}

/** Returns what to encode in place of a collection, whose elements JSON would drop. */
type OnCollection = (path: FieldPath, collection: object) => unknown;

/**
 * Encodes a value of the application, as `JSON.stringify` does.
 *
 * @throws TypeError for a promise, and without `onCollection` for a collection.
 */
export function stringify(json: unknown, onCollection?: OnCollection): string {
  const text = JSON.stringify(json) as string | undefined;
  // A replacer is several times slower, so it runs only if something may have been lost.
  return text === undefined || text.includes('{}') ? stringifyWith(json, (value) => value, onCollection) : text;
}

/** The inverse of `parseExactly`. An edit must read back as given, so it also refuses NaN. */
export function stringifyExactly(json: unknown): string {
  const mark = newMark();
  const text = stringifyWith(json, (value, path) => {
    if (typeof value === 'number' && !Number.isFinite(value)) throw unrepresentable(path, value);
    return value instanceof RawNumber ? mark + value.digits : value;
  });
  return text.replace(new RegExp(`"${mark}(.*?)"`, 'g'), '$1');
}

function stringifyWith(
  json: unknown,
  replace: (value: unknown, path: FieldPath) => unknown,
  onCollection?: OnCollection,
): string {
  const paths = new Map<unknown, FieldPath>();
  const text = JSON.stringify(json, function (this: unknown, key, value: unknown) {
    const parent = paths.get(this);
    const path = parent ? [...parent, key] : [];
    if (typeof value === 'object' && value !== null) {
      if (isThenable(value)) throw unrepresentable(path, value, '. Await it');
      paths.set(value, path);
      if (hidesElements(value)) {
        if (onCollection === undefined) throw collectionError(path, value);
        return onCollection(path, value);
      }
    }
    return replace(value, path);
  }) as string | undefined;
  if (text === undefined) throw unrepresentable([], json);
  return text;
}

/** Also true of iterators, and of the sets and maps of another realm, such as a Jest sandbox. */
function hidesElements(value: object): boolean {
  if (value instanceof Map || value instanceof Set) return true;
  const isIterable = Symbol.iterator in value || Symbol.asyncIterator in value;
  return isIterable && !('length' in value) && Object.keys(value).length === 0;
}

/** The error for a collection whose elements would be lost. */
export function collectionError(path: FieldPath, collection: object): TypeError {
  return unrepresentable(path, collection, '. Convert it to an array or a plain object');
}

function unrepresentable(path: FieldPath, value: unknown, advice = ''): TypeError {
  return new TypeError(
    `${path.join('.') || 'The value'} has no JSON representation: it is ${describeValue(value)}${advice}`,
  );
}

/** A prefix for values that travel as strings. It is random, so that no real string has it. */
export function newMark(): string {
  return `raw${Math.random().toString(36).slice(2)}:`;
}
