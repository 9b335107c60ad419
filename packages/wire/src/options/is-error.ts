/**
 * `Error.isError` for code that also runs in Safari, which lacks it. `instanceof` alone misses the
 * errors of another realm, which under Jest include all those of Node.js.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || /^\[object (Error|DOMException)]$/.test(Object.prototype.toString.call(value));
}
