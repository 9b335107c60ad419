import { isZklError } from './base/api/zkl-error.ts';
import { errorText, stackOf } from './base/redaction/error-text.ts';
import { ifPermitted } from './base/runtime/try-node-api.ts';

/** Reports a background failure of a client that has no logger, as a process warning. */
export function defaultWarning(message: string, event: string, cause: unknown): void {
  const detail = ifPermitted(() => originOf(cause));
  process.emitWarning(message, { type: 'ZklWarning', code: `ZKL_${event.toUpperCase()}`, ...(detail && { detail }) });
}

/**
 * The stack frames and the cause of an application's error. Its other properties are omitted,
 * because they can hold credentials. zkl's own errors name their cause in the message, except
 * `LOCK_LOST`, whose cause can be the error of the lock's function.
 */
function originOf(error: unknown): string {
  if (isZklError(error) && error.code !== 'LOCK_LOST') return '';
  const { cause } = Object(error) as Readonly<Record<string, unknown>>;
  const lines = (stackOf(error) ?? '').split('\n').filter((line) => line.startsWith('    at '));
  if (cause !== undefined) lines.push(`Caused by: ${errorText(cause)}`);
  return lines.join('\n');
}
