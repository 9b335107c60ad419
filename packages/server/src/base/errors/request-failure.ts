import type { Zxid } from '@zkl/consensus';
import { ERROR_CODES, type ErrorCode, type ErrorOutcome } from '@zkl/state-machine';

/**
 * A protocol-independent description of why a request failed. Each protocol handler converts it to
 * its own error format.
 */
export interface Failure {
  readonly code: ErrorCode;
  /** Whether the request may have taken effect. Only a write can be `unknown`. */
  readonly outcome: ErrorOutcome;
  /** True if the unchanged request may succeed later and is safe to retry. */
  readonly retryable: boolean;
  /**
   * A sentence about this particular failure, or undefined if the code says enough. Contains no
   * path and no client data.
   */
  readonly message?: string | undefined;
  /** Advice for the client, which overrides the default hint of the error code. */
  readonly hint?: string | undefined;
  readonly path?: string | undefined;
  /** The zxid of a write that was logged but failed when it was applied. */
  readonly zxid?: Zxid | undefined;
  /** For OTHER_HISTORY: the cluster UUID of this server. */
  readonly history?: Uint8Array | undefined;
  /** Any client may repeat the call, so it gets the status on which generic clients retry. */
  readonly isIdempotent?: boolean | undefined;
  /** The cluster has lost a write that the client has seen. */
  readonly rolledBack?: boolean | undefined;
  /** The JWT has expired or cannot be verified now, which says nothing about its caller. */
  readonly needsNewToken?: boolean | undefined;
}

/** Creates a failure for a request that definitely had no effect and never will. */
export function rejected(
  code: ErrorCode,
  details: Pick<Failure, 'path' | 'history' | 'message' | 'zxid' | 'hint' | 'rolledBack' | 'needsNewToken'> = {},
): Failure {
  return { code, outcome: 'rejected', retryable: ERROR_CODES[code].retryable, ...details };
}

/** The rejection of a malformed request. `message` names the field and what it must be. */
export function badArguments(message: string): Failure {
  return rejected('BAD_ARGUMENTS', { message });
}

const PATH_SHOWN_MAX = 256;

/**
 * Truncates an invalid path for use in an error. The path may be as large as the whole request, and
 * the error must stay small.
 */
export function shownPath(path: string): string {
  return path.length > PATH_SHOWN_MAX ? `${path.slice(0, PATH_SHOWN_MAX)}...` : path;
}

/**
 * Creates the failure for a read that timed out. Reads have no side effects, so it is always
 * retryable.
 */
export function readTimedOut(code: ErrorCode, message: string): Failure {
  return { code, outcome: 'rejected', retryable: true, message };
}

/**
 * Creates the failure for a write that may have been applied or may still be. It is retryable only
 * with a write id, which lets the server deduplicate the retry.
 */
export function outcomeUnknown(code: ErrorCode, hasWriteId: boolean, message: string): Failure {
  return { code, outcome: 'unknown', retryable: hasWriteId, message };
}
