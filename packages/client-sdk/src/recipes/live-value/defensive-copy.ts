import { isRecord } from '../../client/typed-znode/value-shape.ts';

/** The most keys, values and bytes that are compared at each read. */
const COMPARED_MAX = 1_000;
/** A larger value is compared at most once in this time, in milliseconds. */
const COMPARE_EVERY_MS = 1_000;

/**
 * A value that its readers cannot change. They get a copy, which keeps its identity until somebody
 * edits it, and is then replaced. Instances of the application's classes are shared, because
 * copying is not safe for them.
 */
export class ProtectedValue<T> {
  /** It must not be handed to the application. */
  readonly original: T;
  readonly #onEdit: () => void;
  #copy: T;
  /** Each object in the copy, with what it contained when it was made. */
  #parts: (readonly [part: object, contents: Contents])[] = [];
  readonly #isLarge: boolean;
  #comparedAtMs = performance.now();

  /** @param onEdit - Called whenever an edit is undone. */
  constructor(value: T, onEdit: () => void) {
    this.original = deepCopy(value);
    this.#onEdit = onEdit;
    this.#copy = this.#newCopy();
    this.#isLarge = this.#parts.reduce((sum, [, contents]) => sum + contents.length, 0) > COMPARED_MAX;
  }

  /** The copy. If it is large, it may have edits of the last second. */
  read(): T {
    const isDue = !this.#isLarge || performance.now() - this.#comparedAtMs >= COMPARE_EVERY_MS;
    return isDue ? this.readUnedited() : this.#copy;
  }

  /** The copy without edits, whatever its size. */
  readUnedited(): T {
    const isIntact = this.#parts.every(([part, before]) => {
      const now = contentsOf(part);
      return now.length === before.length && now.every((each, at) => Object.is(each, before[at]));
    });
    if (!isIntact) {
      this.#copy = this.#newCopy();
      this.#onEdit();
    }
    if (this.#isLarge) this.#comparedAtMs = performance.now();
    return this.#copy;
  }

  #newCopy(): T {
    const copies = new Map<object, object>();
    const copy = deepCopy(this.original, copies);
    this.#parts = Array.from(copies.values(), (part) => [part, contentsOf(part)]);
    return copy;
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

type Contents = readonly unknown[] | Uint8Array;

function contentsOf(part: object): Contents {
  if (part instanceof Uint8Array) return new Uint8Array(part);
  if (part instanceof Date) return [part.getTime()];
  if (part instanceof Map) return [...(part as Map<unknown, unknown>)].flat();
  if (Symbol.iterator in part) return [...(part as Iterable<unknown>)];
  return [...Object.keys(part), ...Object.values(part as Record<string, unknown>)];
}
