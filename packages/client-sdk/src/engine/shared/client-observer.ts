import type { WatchStep } from '../../base/api/watch.ts';
import type { ObservedOperation, Operation } from './pipeline-operation.ts';

/** One attempt of a scheduled job. */
export interface ObservedRun {
  readonly name: string;
  readonly scheduledAt: number;
  readonly attempts: number;
}

/**
 * Receives a client's activity for telemetry. The client depends only on this interface, so a
 * bundle without telemetry contains none of its code. No method throws.
 */
export interface ClientObserver {
  /** A read or write has started. Returns undefined if its result is not of interest. */
  onOperation(operation: Operation): ObservedOperation | undefined;
  /** A unary call has started. Returns the promise that the caller gets instead of `answer`. */
  onQuestion<T>(method: string, path: string | undefined, answer: Promise<T>): Promise<T>;
  /**
   * A wait for a lock has started. Returns the promise that the caller gets instead of `acquired`.
   */
  onLockWait<T>(path: string, acquired: Promise<T>): Promise<T>;
  /**
   * A lock was acquired. Returns a callback for when it is released or lost, if that is of
   * interest.
   */
  onLockHeld(path: string, token: bigint): ((isLost: boolean) => void) | undefined;
  /**
   * An instance of a job has started. Returns a callback for each call of its function.
   *
   * @param after - Gives the job's first time after a time, or null.
   */
  onSchedule?(path: string, after: (ms: number) => number | null): () => void;
  /** Makes the call of a scheduled function, and returns its promise. */
  onJobRun?(run: ObservedRun, call: () => Promise<void>): Promise<void>;
  /** The watch of `path` has received something. */
  onWatchStep?(path: string, step: WatchStep): void;
}
