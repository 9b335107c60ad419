import { asyncDispose } from '../../base/signals/join-signals.ts';

/** Makes `await using` call `cleanUp` at the end of its block, in every runtime. */
export const deferCleanup = (cleanUp: () => Promise<void>): AsyncDisposable => ({ [asyncDispose]: cleanUp });
