/**
 * Some browsers have no `Symbol.asyncDispose`. Compiled `await using` statements then look for this
 * registered symbol, which sessions and holdings do not have.
 */
const asyncDispose: typeof Symbol.asyncDispose =
  Symbol.asyncDispose ?? (Symbol.for('Symbol.asyncDispose') as typeof Symbol.asyncDispose);

/** Makes `await using` call `cleanUp` at the end of its block, in every runtime. */
export const deferCleanup = (cleanUp: () => Promise<void>): AsyncDisposable => ({ [asyncDispose]: cleanUp });
