import { INTERNALS, type Internals } from './internals.js';

/** Awaits the result of a function of the application, inside a compound write. */
type AwaitCallback = <R>(result: R | Promise<R>) => Promise<R>;

/**
 * Runs a write that first reads or encodes, so that a handover waits for it from its call on.
 *
 * A callback of the application may itself take a lock, whose release would then wait for the
 * callback. The write therefore stops counting if its callback waits for I/O or a timer.
 */
export async function compoundWrite<T>(calls: object, write: (awaitCallback: AwaitCallback) => Promise<T>): Promise<T> {
  const finish = (calls as { readonly [INTERNALS]?: Internals })[INTERNALS]?.caller?.handover.beginWrite();
  const awaitCallback: AwaitCallback = async (result) => {
    const timer = finish && setTimeout(finish, 0);
    try {
      return await result;
    } finally {
      clearTimeout(timer);
    }
  };
  try {
    return await write(awaitCallback);
  } finally {
    finish?.();
  }
}
