/** A promise together with the functions that resolve and reject it. */
export type Deferred<T> = PromiseWithResolvers<T>;

/** Like `Promise.withResolvers`, but a rejection that is never awaited is not reported. */
export function deferred<T>(): Deferred<T> {
  const resolvers = Promise.withResolvers<T>();
  resolvers.promise.catch(() => undefined);
  return resolvers;
}
