import { isRecord } from '../../client/typed-znode/value-shape.js';

/**
 * Returns a getter whose callers cannot change the value for one another. Objects and arrays are
 * frozen. Dates, maps, sets and bytes cannot be, so a value with any of them is copied at each
 * call. Instances of other classes are shared: neither copying nor freezing is safe for them.
 */
export function protect<T>(value: T): () => T {
  let isFrozen = true;

  function copy(part: unknown, copies: Map<unknown, unknown>): unknown {
    if (typeof part !== 'object' || part === null) return part;
    if (copies.has(part)) return copies.get(part);
    const inner = (each: unknown): unknown => copy(each, copies);
    if (Array.isArray(part) || isRecord(part)) {
      const result = (Array.isArray(part) ? [] : Object.create(Reflect.getPrototypeOf(part))) as object;
      copies.set(part, result);
      for (const [key, field] of Object.entries(part))
        Object.defineProperty(result, key, { value: inner(field), enumerable: true });
      return Object.freeze(result);
    }
    const result = copyBuiltIn(part, inner);
    if (result !== part) isFrozen = false;
    return result;
  }

  const own = copy(value, new Map());
  return () => (isFrozen ? own : copy(own, new Map())) as T;
}

function copyBuiltIn(value: object, copy: (inner: unknown) => unknown): object {
  // A Buffer's own `slice` does not copy.
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
  if (value.constructor === Date) return new Date(value);
  if (value.constructor === Set) return new Set(Array.from(value as Set<unknown>, copy));
  if (value.constructor !== Map) return value;
  return new Map(Array.from(value as Map<unknown, unknown>, ([key, field]) => [key, copy(field)]));
}
