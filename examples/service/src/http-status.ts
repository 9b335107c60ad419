import { isZklError, TimeoutError } from '@zkl/client-sdk';
import { z } from 'zod';
import { StaleTokenError } from './errors.ts';

export interface Failure {
  readonly status: number;
  readonly message: string;
}

const RETRY =
  'The request may have taken effect. Repeat it with the same Idempotency-Key.';

/** Chooses the response to an error. Internal details stay in the log. */
export function toFailure(error: Error & { statusCode?: number }): Failure {
  if (error instanceof z.ZodError) {
    return { status: 400, message: z.prettifyError(error) };
  }
  // A RequestError, or one of Fastify's, such as for malformed JSON.
  if (error.statusCode !== undefined && error.statusCode < 500) {
    return { status: error.statusCode, message: error.message };
  }
  if (isLockBusy(error)) {
    return { status: 409, message: 'The account is busy. Try again.' };
  }
  if (isTemporary(error)) {
    return { status: 503, message: `Temporarily unavailable. ${RETRY}` };
  }
  return { status: 500, message: `Internal error. ${RETRY}` };
}

/**
 * The timeout of a wait for a lock is no ZklError, unlike that of a call. It
 * has a cause if zkl was unavailable, and none if the lock was held.
 */
function isLockBusy(error: Error): boolean {
  return !error.cause && error instanceof TimeoutError && !isZklError(error);
}

function isTemporary(error: unknown): boolean {
  return (
    isZklError(error, 'LOCK_LOST') ||
    isZklError(error, 'SESSION_EXPIRED') ||
    isZklError(error, 'CLIENT_CLOSED') ||
    (isZklError(error) && error.retryable) ||
    error instanceof TimeoutError ||
    error instanceof StaleTokenError
  );
}
