import type { Client } from '@zkl/client-sdk';

/** The result of one attempt. There is only one cluster, so a single vote decides. */
export interface ExecutionStats {
  readonly membershipSize: number;
  readonly quorumSize: number;
  readonly votesFor: Set<Client>;
  /** Why the attempt failed: a {@link ResourceLockedError}, or an error of the client. */
  readonly votesAgainst: Map<Client, Error>;
}

/** The result of a successful call. */
export interface ExecutionResult {
  readonly attempts: readonly Promise<ExecutionStats>[];
}

/** Another client holds the resource, or the lock is no longer held. */
export class ResourceLockedError extends Error {
  override readonly name = 'ResourceLockedError';
}

/** The error of every failed lock operation. Its `cause` gives the reason. */
export class ExecutionError extends Error {
  override readonly name = 'ExecutionError';
  readonly attempts: readonly Promise<ExecutionStats>[];

  constructor(message: string, attempts: readonly Promise<ExecutionStats>[], cause?: unknown) {
    super(message, { cause });
    this.attempts = attempts;
  }
}
