import { isZklError } from '../../base/api/zkl-error.ts';

/** Swallows the failure of a server, but neither the end of the call nor a bug. */
export function ignoreIfDown(error: unknown): undefined {
  if (isZklError(error) && error.code !== 'ABORTED' && error.code !== 'CLIENT_CLOSED') return undefined;
  throw error;
}
