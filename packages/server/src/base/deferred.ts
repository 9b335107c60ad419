/** A promise together with the functions that resolve and reject it. */
export interface Deferred<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T) => void;
  readonly reject: (reason: Error) => void;
}

/** Like `Promise.withResolvers`, but a rejection that is never awaited is not reported. */
export function deferred<T>(): Deferred<T> {
  const resolvers = Promise.withResolvers<T>();
  resolvers.promise.catch(() => undefined);
  return resolvers;
}
