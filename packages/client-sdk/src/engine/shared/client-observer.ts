import type { WatchStep } from '../../base/api/watch.js';
import type { ObservedOperation, Operation } from './operation.js';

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
  /** The watch of `path` has received something. */
  onWatchStep?(path: string, step: WatchStep): void;
}
