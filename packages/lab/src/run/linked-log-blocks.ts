import { endOf, prevOf, type Block, type Zxid } from '@zkl/consensus';
import { keyOf } from '@zkl/simulator/core';

/**
 * A block as the page shows it. Each references its predecessor, so the last write represents a
 * whole log, and recording a log takes constant time.
 */
export interface Write {
  readonly label: string;
  readonly zxid: Zxid;
  /** The write's position in a log, from 1. */
  readonly place: number;
  readonly before: Write | undefined;
}

/** All writes of a run, by the zxid at which they end. */
export class Writes {
  readonly #byEnd = new Map<number, Write>();

  at(zxid: Zxid): Write | undefined {
    return this.#byEnd.get(keyOf(zxid));
  }

  /** The length of the log that ends at this zxid. */
  placeOf(zxid: Zxid): number {
    return this.at(zxid)?.place ?? 0;
  }

  /** Records a snapshot that no known write leads to as one write: it is a restored backup. */
  addSnapshot(zxid: Zxid, label: string): void {
    if (zxid.counter === 0 || this.at(zxid) !== undefined) return;
    this.#byEnd.set(keyOf(zxid), { label, zxid, place: 1, before: undefined });
  }

  /** Records a block. `name` is called only if the block is new. */
  add(block: Block, name: (zxid: Zxid) => string): void {
    const zxid = endOf(block);
    if (this.at(zxid) !== undefined) return;
    const before = this.at(prevOf(block));
    this.#byEnd.set(keyOf(zxid), { label: name(zxid), zxid, place: (before?.place ?? 0) + 1, before });
  }
}

/** The writes after `place` in the log that ends with `last`, oldest first. */
export function writesAfter(last: Write | undefined, place: number): Write[] {
  const writes: Write[] = [];
  for (let write = last; write !== undefined && write.place > place; write = write.before) writes.push(write);
  return writes.reverse();
}

/** How many writes two logs have in common. */
export function commonLength(one: Write | undefined, other: Write | undefined): number {
  let [a, b] = [one, other];
  while (a !== undefined && b !== undefined) {
    if (a === b) return a.place;
    if (a.place > b.place) a = a.before;
    else b = b.before;
  }
  return 0;
}

/** A to Z for 0 to 25, then AA, AB and so on. */
export function letterOf(index: number): string {
  return (index < 26 ? '' : letterOf(Math.floor(index / 26) - 1)) + String.fromCharCode(65 + (index % 26));
}
