import { PLACE, type LifetimeTable } from './lifetime-table.ts';

const FIRST_CAPACITY = 64;

/**
 * A binary min-heap of TTL znodes in typed arrays, keyed by the earliest time at which each can
 * expire. A set postpones the expiry without updating the heap: the key is corrected when the znode
 * reaches the top.
 */
export class TtlHeap {
  count = 0;
  readonly #extras: LifetimeTable;
  #keys = new Float64Array(FIRST_CAPACITY);
  #slots = new Int32Array(FIRST_CAPACITY);

  constructor(extras: LifetimeTable) {
    this.#extras = extras;
  }

  /** The earliest time at which a TTL znode in the heap expires, or Infinity if it is empty. */
  get topKey(): number {
    return this.count === 0 ? Infinity : this.#keys[0]!;
  }

  /** The extra-table slot of the znode that expires first. The heap must not be empty. */
  get top(): number {
    return this.#slots[0]!;
  }

  add(slot: number, key: number): void {
    if (this.count === this.#slots.length) this.#grow();
    this.#put(this.count++, slot, key);
    this.#siftUp(this.count - 1);
  }

  remove(slot: number): void {
    const at = this.#extras.get(slot, PLACE) - 1;
    this.#extras.set(slot, PLACE, 0);
    this.count--;
    if (at === this.count) return;
    this.#put(at, this.#slots[this.count]!, this.#keys[this.count]!);
    this.#siftUp(at);
    this.#siftDown(at);
  }

  #put(at: number, slot: number, key: number): void {
    this.#slots[at] = slot;
    this.#keys[at] = key;
    this.#extras.set(slot, PLACE, at + 1);
  }

  #siftUp(from: number): void {
    const slot = this.#slots[from]!;
    const key = this.#keys[from]!;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (this.#keys[parent]! <= key) break;
      this.#put(at, this.#slots[parent]!, this.#keys[parent]!);
      at = parent;
    }
    this.#put(at, slot, key);
  }

  #siftDown(from: number): void {
    const slot = this.#slots[from]!;
    const key = this.#keys[from]!;
    let at = from;
    for (let child = 2 * at + 1; child < this.count; child = 2 * at + 1) {
      if (child + 1 < this.count && this.#keys[child + 1]! < this.#keys[child]!) child++;
      if (this.#keys[child]! >= key) break;
      this.#put(at, this.#slots[child]!, this.#keys[child]!);
      at = child;
    }
    this.#put(at, slot, key);
  }

  #grow(): void {
    const keys = new Float64Array(this.#keys.length * 2);
    const slots = new Int32Array(this.#slots.length * 2);
    keys.set(this.#keys);
    slots.set(this.#slots);
    this.#keys = keys;
    this.#slots = slots;
  }
}
