import type { Operation } from '../shared/pipeline-operation.ts';
import { OperationQueue, type QueueLimits } from './operation-queue.ts';

/** As much as a server admits at a time. At 5 Mbit/s, a heartbeat waits 2.5 s behind it. */
export const BYTES_MAX = 1_572_864;
/** A session may always have this much in flight, so that a release waits for no other session. */
const OWN_BYTES = 4_096;

/**
 * Limits the bytes that all sessions of a client have in flight together, because they share a
 * connection on which their heartbeats wait behind these writes. Writers take turns, and a write
 * that is larger than the window is sent on its own.
 */
export class SharedWindow {
  readonly #waiting = new Set<() => void>();
  #bytes = 0;

  /** @param retry - Called when the window may have space for the queue's next write. */
  createQueue(limits: QueueLimits, retry: () => void): OperationQueue {
    return new SessionQueue(limits, this, retry);
  }

  /** Whether a write may be sent now. If not, `retry` is called at each change, until `leave`. */
  admits(bytes: number, retry: () => void): boolean {
    const [next = retry] = this.#waiting;
    if (next === retry && (this.#bytes === 0 || this.#bytes + bytes <= BYTES_MAX)) return true;
    this.#waiting.add(retry);
    return false;
  }

  leave(retry: () => void): void {
    if (this.#waiting.delete(retry)) this.add(0);
  }

  /** @param bytes - Negative for writes that are no longer in flight. */
  add(bytes: number): void {
    this.#bytes += bytes;
    const [next] = this.#waiting;
    next?.();
  }
}

/** A queue whose writes also need space in the window. */
class SessionQueue extends OperationQueue {
  readonly #window: SharedWindow;
  readonly #retry: () => void;
  #bytes = 0;

  constructor(limits: QueueLimits, window: SharedWindow, retry: () => void) {
    super(limits);
    this.#window = window;
    this.#retry = retry;
  }

  override nextToSend(): Operation | undefined {
    const next = super.nextToSend();
    if (next?.isWrite !== true || this.#bytes + next.bytes <= OWN_BYTES) return next;
    return this.#window.admits(next.bytes, this.#retry) ? next : undefined;
  }

  override remove(operation: Operation): void {
    if (operation === this.waiting.first) this.#window.leave(this.#retry);
    super.remove(operation);
    // The operations behind a write that has timed out may not need the window.
    if (operation.isCallDone) this.#retry();
  }

  override onSent(operation: Operation): void {
    super.onSent(operation);
    this.#add(operation.bytes);
  }

  override onAnswered(operation: Operation): void {
    super.onAnswered(operation);
    this.#add(-operation.bytes);
  }

  override onDown(): void {
    super.onDown();
    this.#clear();
  }

  override takeAll(): Operation[] {
    this.#clear();
    return super.takeAll();
  }

  #clear(): void {
    this.#window.leave(this.#retry);
    this.#add(-this.#bytes);
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    this.#window.add(bytes);
  }
}
