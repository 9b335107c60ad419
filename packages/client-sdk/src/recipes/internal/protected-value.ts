import { isRecord } from '../../client/typed-znode/value-shape.js';

/** The most fields, elements and bytes that are compared at each read. */
const COMPARED_MAX = 500;

/**
 * A value that its readers cannot change. They get a copy, which keeps its identity until somebody
 * edits it, and is then replaced. A value that is too large to compare at each read is frozen
 * instead, except for its bytes. Instances of the application's classes are shared: neither
 * copying nor freezing is safe for them.
 */
export class ProtectedValue<T> {
  readonly #original: T;
  #copy: T;
  /** Each object in the copy, with what it contained when it was made. */
  #parts: (readonly [part: object, contents: readonly unknown[]])[] = [];
  #hasIgnoredEdits: boolean;

  constructor(value: T) {
    const copies = new Map<object, object>();
    this.#original = this.#copy = deepCopy(value, copies);
    const parts = [...copies.values()];
    this.#hasIgnoredEdits = parts.reduce((sum, part) => sum + sizeOf(part), 0) > COMPARED_MAX;
    if (this.#hasIgnoredEdits) parts.forEach(freeze);
    else this.#renew();
  }

  read(): T {
    for (const [part, before] of this.#parts) {
      const now = contentsOf(part);
      if (now.length === before.length && now.every((each, at) => Object.is(each, before[at]))) continue;
      this.#hasIgnoredEdits = true;
      this.#renew();
      break;
    }
    return this.#copy;
  }

  /** Whether `value` is the unedited copy, although the caller may believe to have edited it. */
  mayLackEdits(value: T): boolean {
    return value === this.read() && this.#hasIgnoredEdits && !(value instanceof Uint8Array);
  }

  #renew(): void {
    const copies = new Map<object, object>();
    this.#copy = deepCopy(this.#original, copies);
    this.#parts = Array.from(copies.values(), (part) => [part, contentsOf(part)]);
  }
}

/** Copies objects, arrays, dates, maps, sets and bytes, and records them in `copies`. */
export function deepCopy<T>(value: T, copies: Map<object, object> = new Map()): T {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value) as T;
  const record = <C extends object>(copy: C): C => (copies.set(value, copy), copy);
  if (Array.isArray(value) || isRecord(value)) {
    const copy = record((Array.isArray(value) ? [] : Object.create(Reflect.getPrototypeOf(value))) as object);
    const plain = { enumerable: true, writable: true, configurable: true };
    for (const [key, field] of Object.entries(value))
      Object.defineProperty(copy, key, { ...plain, value: deepCopy<unknown>(field, copies) });
  } else if (value instanceof Set && value.constructor === Set) {
    const copy = record(new Set());
    for (const element of value) copy.add(deepCopy(element, copies));
  } else if (value instanceof Map && value.constructor === Map) {
    const copy = record(new Map());
    for (const [key, field] of value) copy.set(key, deepCopy(field, copies));
  } else if (value instanceof Date && value.constructor === Date) record(new Date(value));
  // A Buffer's own `slice` does not copy.
  else if (value instanceof Uint8Array) record(Uint8Array.prototype.slice.call(value));
  return (copies.get(value) ?? value) as T;
}

function sizeOf(part: object): number {
  if (part instanceof Map || part instanceof Set) return part.size;
  return part instanceof Uint8Array ? part.length : Object.keys(part).length;
}

function contentsOf(part: object): unknown[] {
  if (part instanceof Date) return [part.getTime()];
  if (part instanceof Map) return [...(part as Map<unknown, unknown>)].flat();
  if (Symbol.iterator in part) return [...(part as Iterable<unknown>)];
  return [...Object.keys(part), ...Object.values(part as Record<string, unknown>)];
}

function freeze(part: object): void {
  if (part instanceof Uint8Array) return;
  // `Object.freeze` does not stop the methods of these classes.
  if (part instanceof Date || part instanceof Map || part instanceof Set)
    for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(part)))
      if (/^(set|add|delete|clear|getOrInsert)/.test(name)) Object.defineProperty(part, name, { value: refuseEdit });
  Object.freeze(part);
}

function refuseEdit(): never {
  throw new TypeError('This live value is frozen: edit a copy');
}
