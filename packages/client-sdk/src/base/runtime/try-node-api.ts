/**
 * Calls a Node.js function that the client can do without, and returns undefined if it throws. The
 * edge runtime of Next.js replaces such functions by ones that throw, and Deno needs permissions.
 * It also guards reads of a value that the application has thrown, whose getters may throw.
 */
export function ifPermitted<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
