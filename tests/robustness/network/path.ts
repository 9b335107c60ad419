import type { Random } from '../workload/random.ts';

/** The faults on the traffic in one direction between two nodes. */
export interface PathFaultSpec {
  /**
   * Blocks all data. It is buffered and delivered afterwards, as TCP's retransmissions would be.
   */
  readonly blocked?: boolean;
  /** The delay added to all data, in milliseconds. */
  readonly delayMs?: number;
  /** The maximum random delay added on top of `delayMs`. */
  readonly jitterMs?: number;
  /**
   * The fraction of packets lost, from 0 to 1. Data after a lost packet waits for its
   * retransmission.
   */
  readonly loss?: number;
  /** The bandwidth, which all connections share. Default: unlimited. */
  readonly mbitPerSecond?: number;
}

/**
 * The delay from one lost packet: Linux's minimum retransmission timeout. It doubles on each
 * further loss.
 */
const RETRANSMIT_MS = 200;
/** The size of the parts in which a path with a limited bandwidth forwards data. */
const PART_BYTES = 4_096;
/** Timers fire late, so a path may make up for this much time. */
const CREDIT_MS = 10;

/** One direction of a connection, which resumes forwarding when its path's faults change. */
interface Traffic {
  pump(): void;
}

/** The traffic from one node to another, across all their connections. */
export class Path {
  readonly directions = new Set<Traffic>();
  readonly #random: Random;
  #spec: PathFaultSpec = {};
  #freeAtMs = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get isBlocked(): boolean {
    return this.#spec.blocked === true;
  }

  get partBytes(): number {
    return this.#spec.mbitPerSecond === undefined ? Infinity : PART_BYTES;
  }

  /** Takes bandwidth for some bytes, and returns the time at which they have passed. */
  reserve(bytes: number): number {
    const { mbitPerSecond = Infinity } = this.#spec;
    this.#freeAtMs = Math.max(this.#freeAtMs, performance.now() - CREDIT_MS) + bytes / (125 * mbitPerSecond);
    return this.#freeAtMs;
  }

  /** Replaces the faults in this direction of the network. `{}` removes them all. */
  set(spec: PathFaultSpec): void {
    this.#spec = spec;
    for (const direction of this.directions) direction.pump();
  }

  /** Returns a random delay for the next packet, from the path's delay, jitter and loss. */
  drawDelayMs(): number {
    const { delayMs = 0, jitterMs = 0, loss = 0 } = this.#spec;
    let lateMs = delayMs + (jitterMs > 0 ? this.#random.next() * jitterMs : 0);
    for (let wait = RETRANSMIT_MS; loss > 0 && this.#random.next() < loss; wait *= 2) lateMs += wait;
    return lateMs;
  }
}
