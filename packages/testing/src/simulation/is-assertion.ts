/** Whether `node:assert`, vitest or Jest threw this, or its cause, as `withLock` may wrap it. */
export function isAssertion(error: unknown): boolean {
  const { name, matcherResult, cause } = Object(error) as Record<string, unknown>;
  return name === 'AssertionError' || matcherResult !== undefined || (cause !== undefined && isAssertion(cause));
}
