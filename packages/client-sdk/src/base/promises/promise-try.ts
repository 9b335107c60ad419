import { isError } from '@zkl/wire/internal';

/**
 * Turns a synchronous exception of `call` into a rejection, so that all errors arrive the same way.
 * `Promise.try` is newer than ES2024, and its second promise adds microtasks to each call.
 */
export function promiseTry<T>(call: () => Promise<T>): Promise<T> {
  try {
    return call();
  } catch (error) {
    return Promise.reject(isError(error) ? error : new Error(String(error)));
  }
}
