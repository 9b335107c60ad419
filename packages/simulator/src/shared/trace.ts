import type { EventQueue } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from './ticks.ts';

/**
 * The trace of a simulation: a hash of all events, and optionally readable lines. Two simulations
 * with the same hash behaved the same.
 */
export class Trace {
  readonly #queue: EventQueue;
  readonly #print: ((line: string) => void) | undefined;
  #low = 0x811c_9dc5 | 0;
  #high = 0x1234_5678 | 0;
  #events = 0;

  /** `print` receives each line of the trace. Without it, only the hash is computed. */
  constructor(queue: EventQueue, print?: (line: string) => void) {
    this.#queue = queue;
    this.#print = print;
  }

  /** How many events went into the trace hash, which identifies the simulation. */
  get events(): number {
    return this.#events;
  }

  /** The hash of all events so far, as 16 hexadecimal digits. */
  get hash(): string {
    return hex(this.#high) + hex(this.#low);
  }

  get isPrinted(): boolean {
    return this.#print !== undefined;
  }

  /** Adds an event to the simulation's trace hash: its kind, its server, and a detail. */
  add(what: number, server: number, detail: number): void {
    this.#events++;
    this.#low = Math.imul(this.#low ^ (what + server * 64), 0x0100_0193);
    this.#low = Math.imul(this.#low ^ (detail | 0), 0x0100_0193);
    this.#high = Math.imul((this.#high ^ this.#low) + (this.#queue.now | 0), 0x85eb_ca6b);
    this.#high ^= this.#high >>> 13;
  }

  /** Prints a line such as `12.50 3 following 1 (epoch 4)`: time in ticks, server, text. */
  line(server: number, text: string): void {
    if (this.#print === undefined) return;
    const ticks = (this.#queue.now / UNITS_PER_TICK).toFixed(2).padStart(8);
    this.#print(`${ticks}  ${server === 0 ? '-' : server}  ${text}`);
  }
}

function hex(value: number): string {
  return (value >>> 0).toString(16).padStart(8, '0');
}
