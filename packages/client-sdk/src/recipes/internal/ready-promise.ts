import { isZklError } from '../../base/api/zkl-error.ts';
import type { Session } from '../../client/api/session.ts';

/** The promise `ready` of a recipe that runs in the background. */
export interface Readiness {
  readonly promise: Promise<void>;
  resolve(): void;
  /** @param session - The recipe's session, or undefined if it could not open one. */
  reject(error: unknown, session?: Session): void;
}

/**
 * Applications need not await `ready`, so its rejection counts as handled. The exception is a
 * session timeout that the cluster refuses: the recipe would never start, so that error ends the
 * process like any other invalid option, unless the application handles it.
 */
export function createReadyPromise(): Readiness {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  return {
    promise,
    resolve,
    reject: (error, session) => {
      if (session !== undefined || !isZklError(error, 'BAD_ARGUMENTS')) promise.catch(() => undefined);
      reject(error);
    },
  };
}
