/** Replaces functions of Node.js with wrappers that call the original. */
import { types } from 'node:util';
import { replace } from '../virtual-time/virtual-globals.ts';
import { running, type ScheduledProcess } from './scheduler.ts';

export type Call = (...values: unknown[]) => unknown;
export type Wrapper = (owner: ScheduledProcess, real: Call, values: unknown[], self: unknown) => unknown;

/**
 * Skips the names that this Node.js does not have.
 *
 * @param findOwner - If it returns undefined, the original is called instead of the wrapper.
 */
export function wrap(
  object: object,
  names: readonly string[],
  wrapper: Wrapper,
  findOwner: () => ScheduledProcess | undefined = running,
): void {
  for (const name of names) {
    const real = Reflect.get(object, name) as Call | undefined;
    if (typeof real !== 'function') continue;
    replace(object, (self) => findOwner() && { self }, {
      [name]: ({ self }: { self: unknown }, ...values: unknown[]) =>
        wrapper(findOwner()!, real.bind(self), values, self),
    });
  }
}

/** Maps the result of a call, whether it is returned, promised or passed to a callback. */
export function mapResult<T>(real: Call, values: unknown[], map: (result: T) => unknown): unknown {
  const callback = values.at(-1);
  if (typeof callback === 'function')
    return real(...values.slice(0, -1), (error: unknown, ...results: unknown[]) => {
      const mapped = error ? undefined : map(results[0] as T);
      (callback as Call)(error, ...(mapped === undefined ? results : results.with(0, mapped)));
    });
  const result = real(...values);
  return types.isPromise(result) ? (result as Promise<T>).then(map) : map(result as T);
}
