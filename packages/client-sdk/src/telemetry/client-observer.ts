import type { ObservedOperation, Operation } from '../stream/operation.js';

/**
 * Whom a client tells what it does. The client knows this interface alone, so a bundle without
 * telemetry holds none of its code. No method throws.
 */
export interface ClientObserver {
  /** A read or a write was asked for. Undefined: its end is of no interest. */
  onOperation(operation: Operation): ObservedOperation | undefined;
  /** A unary call has begun. Returns what the caller gets in place of `answer`. */
  onQuestion<T>(method: string, path: string | undefined, answer: Promise<T>): Promise<T>;
  /** The same of the wait for a lock. */
  onLockWait<T>(path: string, acquired: Promise<T>): Promise<T>;
  /** A lock is held. Returns what is called at its end, if that is of interest. */
  onLockHeld(path: string): ((isLost: boolean) => void) | undefined;
}
