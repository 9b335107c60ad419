import type { Socket } from 'node:net';
import type { Path } from './path.ts';

/** The bytes that a proxy buffers before it pauses the sender, like a full TCP window. */
const HELD_BYTES_MAX = 4 * 1024 * 1024;

interface Held {
  /** The data to forward, or undefined for the end of the sender's stream. */
  readonly bytes: Buffer | undefined;
  /** The earliest time at which to forward the data, on the monotonic clock. */
  readonly dueMs: number;
  /** The same by the path's bandwidth. It is set when all earlier data has been forwarded. */
  passesAtMs?: number;
}

/**
 * One direction of a proxied connection. It forwards bytes in order, with the delay of its path,
 * and buffers them while the path is blocked. It never drops bytes, because TCP retransmits: packet
 * loss appears only as a stall.
 */
export class Direction {
  readonly #from: Socket;
  readonly #to: () => Socket;
  readonly #path: Path;
  readonly #held: Held[] = [];
  #heldBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #lastDueMs = 0;
  #isDraining = false;

  /** @param to - Returns the connection to the receiver, which is opened on first use. */
  constructor(from: Socket, to: () => Socket, path: Path) {
    this.#from = from;
    this.#to = to;
    this.#path = path;
    from.on('data', (bytes: Buffer) => {
      for (let at = 0; at < bytes.length; at += path.partBytes) this.#hold(bytes.subarray(at, at + path.partBytes));
    });
    from.on('end', () => this.#hold(undefined));
    path.directions.add(this);
  }

  /** Forwards the buffered data that is due. Also called when the path's faults change. */
  pump(): void {
    clearTimeout(this.#timer);
    const nowMs = performance.now();
    while (this.#held.length > 0 && !this.#path.isBlocked && !this.#isDraining) {
      const next = this.#held[0] as Held;
      if (next.dueMs <= nowMs) next.passesAtMs ??= this.#path.reserve(next.bytes?.length ?? 0);
      const waitMs = (next.passesAtMs ?? next.dueMs) - nowMs;
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.pump(), waitMs);
        return;
      }
      this.#held.shift();
      this.#pass(next.bytes);
    }
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#held.length = 0;
    this.#path.directions.delete(this);
  }

  #hold(bytes: Buffer | undefined): void {
    // Never let later data overtake earlier data, even if the delay has decreased.
    this.#lastDueMs = Math.max(this.#lastDueMs, performance.now() + this.#path.drawDelayMs());
    this.#held.push({ bytes, dueMs: this.#lastDueMs });
    this.#heldBytes += bytes?.length ?? 0;
    if (this.#heldBytes > HELD_BYTES_MAX) this.#from.pause();
    if (this.#held.length === 1) this.pump();
  }

  #pass(bytes: Buffer | undefined): void {
    const to = this.#to();
    if (to.destroyed) return;
    if (bytes === undefined) {
      to.end();
      return;
    }
    this.#heldBytes -= bytes.length;
    if (this.#heldBytes <= HELD_BYTES_MAX && this.#from.isPaused()) this.#from.resume();
    if (to.write(bytes)) return;
    this.#isDraining = true;
    to.once('drain', () => {
      this.#isDraining = false;
      this.pump();
    });
  }
}
