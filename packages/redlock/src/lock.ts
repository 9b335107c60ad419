import type { ExecutionResult, ExecutionStats } from './errors.ts';

/** The methods that a lock needs from the `Redlock` that created it. */
export interface LockOwner {
  release(lock: Lock): Promise<ExecutionResult>;
  extend(lock: Lock, duration: number): Promise<Lock>;
}

/** A lock on a set of resources, which is valid until `expiration`. */
export class Lock {
  readonly redlock: LockOwner;
  readonly resources: string[];
  /**
   * The fencing token, as a decimal string. It increases from each holder of a resource to the
   * next. Present it with every access to the protected resource, including reads: see "Protect a
   * resource" in docs/locks.md.
   */
  readonly value: string;
  readonly attempts: readonly Promise<ExecutionStats>[];
  /** When the lock expires, comparable with `Date.now()`; 0 once it was released or extended. */
  expiration: number;

  constructor(
    redlock: LockOwner,
    resources: string[],
    value: string,
    attempts: readonly Promise<ExecutionStats>[],
    expiration: number,
  ) {
    this.redlock = redlock;
    this.resources = resources;
    this.value = value;
    this.attempts = attempts;
    this.expiration = expiration;
  }

  release(): Promise<ExecutionResult> {
    return this.redlock.release(this);
  }

  /**
   * Extends the lock to `duration` milliseconds from now. Resolves with a new lock that replaces
   * this one.
   */
  extend(duration: number): Promise<Lock> {
    return this.redlock.extend(this, duration);
  }
}
