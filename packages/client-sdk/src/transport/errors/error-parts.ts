import { SERVER_REMOVED } from '@zkl/wire/internal';
import { PARTS, type ErrorParts, type ZklError } from '../../base/api/zkl-error.ts';

/** Returns what an error was made from, for a tool that gives advice in its own terms. */
export function errorPartsOf(error: ZklError & { readonly [PARTS]?: ErrorParts }): ErrorParts {
  const parts = error[PARTS] ?? error;
  return error.retryable && parts.message.includes(SERVER_REMOVED) ? { ...parts, variant: 'removed' } : parts;
}
