/** Bounds the recursion, because a value may be cyclic, or nested too deeply for the stack. */
const DEPTH_MAX = 16;

/**
 * Returns a function that makes copies of a decoded value. Plain data are copied directly, which is
 * much faster than decoding. Only the schema can build a copy of an object of a class.
 *
 * @param decode - Decodes the value again. If it returns undefined, copies share such objects.
 */
export function copierOf<T>(value: T, decode: () => T | undefined): () => T {
  let isPlain = true;
  const copy = (part: unknown, depth: number): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    const prototype: unknown = depth < DEPTH_MAX && Object.getPrototypeOf(part);
    if (prototype === Array.prototype) return (part as unknown[]).map((item) => copy(item, depth + 1));
    if (prototype !== Object.prototype) {
      isPlain = false;
      return part;
    }
    const fields: Record<string, unknown> = { ...part };
    for (const key in fields) fields[key] = copy(fields[key], depth + 1);
    return fields;
  };
  copy(value, 0);
  const decodes = !isPlain && decode() !== undefined;
  return () => (decodes ? decode() : undefined) ?? (copy(value, 0) as T);
}
