import type { ErrorCode } from '@zkl/wire';

/**
 * The codes that only the client generates. `CONNECTION_LOSS`, `BAD_ARGUMENTS` and
 * `MESSAGE_TOO_LARGE` can come from either the client or a server.
 */
export type ClientErrorCode =
  | 'TIMEOUT'
  | 'ABORTED'
  | 'CLIENT_CLOSED'
  | 'CLIENT_OVERLOADED'
  | 'PROTOCOL'
  | 'TLS_FAILED'
  | 'CLUSTER_REPLACED'
  | 'INVALID_VALUE'
  | 'HISTORY_GONE'
  | 'LOCK_LOST';

/** The stable error codes that this version of the client knows. */
export type KnownErrorCode = ErrorCode | ClientErrorCode;

/** A {@link KnownErrorCode}, or a code from a newer server, which is passed on unchanged. */
export type ZklErrorCode = KnownErrorCode | (string & {});

/**
 * Whether the failed request took effect.
 *
 * - `rejected`: it did not, and never will. Every failed read is `rejected`.
 * - `unknown`: the write may have been applied, or may still be applied until the client's next
 *   write has succeeded.
 */
export type ErrorOutcome = 'rejected' | 'unknown';
