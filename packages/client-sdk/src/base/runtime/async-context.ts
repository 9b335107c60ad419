import { ifPermitted } from './try-node-api.ts';

// Looked up at run time, because the bundlers for browsers reject an import of a Node.js module.
const hooks = ifPermitted(() => globalThis.process?.getBuiltinModule?.('node:async_hooks'));

/** The part of `AsyncLocalStorage` that the client uses. */
export interface ContextStorage<T> {
  getStore(): T | undefined;
  run<R>(store: T, callback: () => R): R;
  enterWith(store: T): void;
}

/** Undefined in browsers, which have no async context. */
export function createContextStorage<T>(): ContextStorage<T> | undefined {
  return hooks && new hooks.AsyncLocalStorage<T>();
}

/** The part of `AsyncResource` that the client uses. */
export interface Context {
  runInAsyncScope<A extends unknown[], R>(callback: (...values: A) => R, self: undefined, ...values: A): R;
}

const NO_CONTEXT: Context = { runInAsyncScope: (callback, _, ...values) => callback(...values) };

/** Returns the current async context, for a caller that cannot afford a closure per callback. */
export function captureContext(): Context {
  return hooks === undefined ? NO_CONTEXT : new hooks.AsyncResource('ZklCallback');
}

/**
 * Binds a callback to the current async context. It would otherwise run in the context of whichever
 * request opened the connection.
 */
export function bindContext<A extends unknown[], R>(callback: (...values: A) => R): (...values: A) => R {
  const context = captureContext();
  return (...values) => context.runInAsyncScope(callback, undefined, ...values);
}
