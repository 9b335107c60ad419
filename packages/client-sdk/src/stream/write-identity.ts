import type { WriteId } from '@zkl/wire';

/**
 * The cluster forgets a client that wrote nothing for ten minutes, and then refuses its next write,
 * because it cannot know any more what it has applied. A client that was silent for half of that,
 * with nothing open, begins anew with another id instead.
 */
const SILENCE_MAX_MS = 300_000;

/**
 * The numbers of a pipeline's writes. They are sent ordered: the cluster takes a number only when
 * it has the one before. Replies come in order too, so that one counter says what was answered.
 */
export class WriteIdentity {
  #clientId = randomClientId();
  #next = 1;
  #answeredThrough = 0;
  #lastWriteAtMs = performance.now();

  /** Takes the number of a write that is sent for the first time. */
  take(nowMs: number): number {
    const isIdle = this.#answeredThrough === this.#next - 1;
    if (isIdle && this.#next > 1 && nowMs - this.#lastWriteAtMs > SILENCE_MAX_MS) this.renew();
    this.#lastWriteAtMs = nowMs;
    this.#next += 1;
    return this.#next - 1;
  }

  /** The last number that was taken was not used. */
  giveBack(): void {
    this.#next -= 1;
  }

  /** This write, and so all before it, will not be sent again. */
  answered(number: number): void {
    if (number > this.#answeredThrough) this.#answeredThrough = number;
  }

  /**
   * Gives up all numbers that were taken, from a write on that was certainly not applied. The next
   * write says that they are answered, so the cluster takes it, and none of them any more.
   */
  skipFrom(number: number): void {
    // The cluster knows an id from its first write on. Until then a new one costs nothing.
    if (number === 1) this.renew();
    else this.#answeredThrough = this.#next - 1;
  }

  writeId(number: number): WriteId {
    return { clientId: this.#clientId, requestId: number, answeredThrough: this.#answeredThrough };
  }

  /** Another client for the cluster, from now on. Nothing that was sent in the old one's name may be sent again. */
  renew(): void {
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
