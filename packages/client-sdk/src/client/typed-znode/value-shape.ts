/** Whether a value is an object literal, also one of another realm, such as a Jest sandbox. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** An own field or an element; undefined if the value has none by that key. */
export function fieldOf(value: unknown, key: string): unknown {
  const isThere = typeof value === 'object' && value !== null && Object.hasOwn(value, key);
  return isThere ? (value as Record<string, unknown>)[key] : undefined;
}

/** Deep equality of what schemas return: JSON, and also dates, sets, maps and class instances. */
export function isEqual(a: unknown, b: unknown): boolean {
  return a === b || fingerprint(a) === fingerprint(b);
}

/** A text that equal values share. The order of fields does not matter, nor do undefined ones. */
export function fingerprint(value: unknown): string {
  if (typeof value !== 'object' || value === null) return typeof value + JSON.stringify(String(value));
  if (Symbol.iterator in value) return `[${Array.from(value as Iterable<unknown>, fingerprint).join()}]`;
  const instance = value as { toJSON?: () => unknown; toString(): string };
  if (typeof instance.toJSON === 'function') return `(${fingerprint(instance.toJSON())})`;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  if (fields.length > 0 || isRecord(value)) return `{${fields.map(fingerprint).sort().join()}}`;
  // An instance that shows nothing of its state may have changed, so it equals no other.
  const text = instance.toString();
  return `<${fingerprint(text.startsWith('[object ') ? Math.random() : text)}>`;
}

/** Whether JSON stores the value field by field. */
export function hasFields(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Symbol.iterator in value || 'toJSON' in value) return false;
  return isRecord(value) || Object.keys(value).length > 0;
}

/** The keys that lead from a value to one of its parts. */
export type FieldPath = readonly string[];

/** The part at `path`; undefined if the value has none there. */
export function valueAt(value: unknown, path: FieldPath): unknown {
  return path.reduce(fieldOf, value);
}

/** Whether two values have equal parts at `path`. */
export function isEqualAt(a: unknown, b: unknown, path: FieldPath): boolean {
  return isEqual(valueAt(a, path), valueAt(b, path));
}

/** The innermost parts in which two values differ. */
export function differences(a: unknown, b: unknown): FieldPath[] {
  if (a === b) return [];
  const areArrays = Array.isArray(a) && Array.isArray(b) && a.length === b.length;
  if (!areArrays && !(hasFields(a) && hasFields(b))) return isEqual(a, b) ? [] : [[]];
  return Object.keys({ ...(a as object), ...(b as object) }).flatMap((key) =>
    differences(fieldOf(a, key), fieldOf(b, key)).map((path) => [key, ...path]),
  );
}
