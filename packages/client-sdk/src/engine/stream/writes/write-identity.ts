import type { WriteId } from '@zkl/wire';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import type { Diagnostics } from '../../shared/background-diagnostics.ts';
import type { Exclusion, Operation } from '../../shared/pipeline-operation.ts';
import type { AbandonedWrites } from './abandoned-writes.ts';

/**
 * The cluster forgets a client that has not written for ten minutes, and then refuses its next
 * write because it can no longer detect duplicates. To avoid that, a client with no pending write
 * switches to a new id after half that time.
 */
export const SILENCE_MAX_MS = 300_000;

/**
 * The client id and the write numbers of a pipeline, by which the cluster detects retries. The
 * cluster accepts a number only after the preceding one. Replies arrive in order too, so a single
 * counter records which writes were answered.
 *
 * Nothing orders the writes of two ids, so the id stays while an abandoned write may still arrive.
 */
export class WriteIdentity {
  readonly #abandoned: AbandonedWrites;
  readonly #assert: Diagnostics['assert'];
  #clientId = randomClientId();
  #next = 1;
  #answeredThrough = 0;
  #lastWriteAtMs = performance.now();

  constructor(abandoned: AbandonedWrites, assert: Diagnostics['assert']) {
    this.#assert = assert;
    this.#abandoned = abandoned;
  }

  get clientId(): string {
    return this.#clientId;
  }

  /** Undefined unless an abandoned write of this id may still take effect. */
  get exclusion(): Exclusion | undefined {
    return this.#abandoned.exclusionOf(this.#clientId);
  }

  /** Assigns the number of a write that is sent for the first time. */
  take(nowMs: number): number {
    const isIdle = this.#answeredThrough === this.#next - 1;
    if (isIdle && this.#next > 1 && nowMs - this.#lastWriteAtMs > SILENCE_MAX_MS) this.restart();
    this.#lastWriteAtMs = nowMs;
    this.#next += 1;
    return this.#next - 1;
  }

  /** Returns the last assigned number, which was not used. */
  releaseNumber(): void {
    this.#next -= 1;
  }

  /** Records that this write and all earlier ones will not be resent. */
  answered(number: number, isInLog: boolean): void {
    if (!this.#assert(this.#isPending(number), 'writes are answered in order, under their own id')) return;
    this.#answeredThrough = number;
    if (isInLog) this.#abandoned.onExcluded(this.#clientId, number);
  }

  /** Records that a write has no result in the log, and will not be resent. */
  abandon(write: Operation): void {
    if (write.mayBeApplied) this.#abandoned.add(this.#clientId, write);
  }

  /** Switches to a new client id if that is safe, and otherwise skips all assigned numbers. */
  restart(): void {
    if (this.exclusion === undefined) this.renew();
    else this.#answeredThrough = this.#next - 1;
  }

  /**
   * Abandons all assigned numbers from `number` on, whose write was certainly not applied. The next
   * write reports them as answered, so the cluster accepts that write and rejects the skipped ones.
   */
  skipFrom(number: number): void {
    // The cluster records a client id only with its first write. Until then a new id is free.
    if (number === 1) this.renew();
    else this.#answeredThrough = this.#next - 1;
  }

  #isPending(number: number): boolean {
    return number > this.#answeredThrough && number < this.#next;
  }

  writeId(number: number): WriteId {
    this.#assert(this.#isPending(number), 'a write is sent with an unanswered number of the current id');
    return { clientId: this.#clientId, requestId: number, answeredThrough: this.#answeredThrough };
  }

  /**
   * A session can last longer in the cluster than on the client, so later handovers still exclude
   * its writes. A client that makes none must not collect such ids for ever.
   */
  onEnd(): void {
    if (this.exclusion !== undefined) backgroundTimeout(() => this.renew(), 2 * SILENCE_MAX_MS);
  }

  /** Switches to a new client id. No write that was sent under the old id may be resent. */
  renew(): void {
    this.#abandoned.forget(this.#clientId);
    this.#clientId = randomClientId();
    this.#next = 1;
    this.#answeredThrough = 0;
  }
}

const BASE64URL = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

/** 22 characters of 6 random bits each. */
function randomClientId(): string {
  const bytes = globalThis.crypto.getRandomValues(new Uint8Array(22));
  return Array.from(bytes, (byte) => BASE64URL[byte & 63]).join('');
}
