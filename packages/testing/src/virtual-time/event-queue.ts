interface Event {
  readonly time: number;
  /** Events with the same time run in the order in which they were scheduled. */
  readonly order: number;
  readonly run: () => void;
}

/** Virtual time is counted in whole units. */
export const UNITS_PER_MS = 4;

/** Virtual time: a priority queue of events. */
export class EventQueue {
  readonly #heap: Event[] = [];
  #now = 0;
  #order = 0;

  /** The current virtual time, which is the time of the event that is running. */
  get now(): number {
    return this.#now;
  }

  /** The time of the next event; Infinity if there is none. */
  get nextAt(): number {
    return this.#heap[0]?.time ?? Infinity;
  }

  /** Calls `run` after `delay` units of virtual time (at least 0). */
  after(delay: number, run: () => void): void {
    const heap = this.#heap;
    heap.push({ time: this.#now + delay, order: this.#order++, run });
    this.#siftUp(heap.length - 1);
  }

  /** Runs the next event. Returns false if there is none at or before `until`. */
  runNext(until: number): boolean {
    const heap = this.#heap;
    const next = heap[0];
    if (next === undefined || next.time > until) return false;
    const last = heap.pop()!;
    if (heap.length > 0) {
      heap[0] = last;
      this.#siftDown();
    }
    this.#now = next.time;
    next.run();
    return true;
  }

  #siftUp(from: number): void {
    const heap = this.#heap;
    const event = heap[from]!;
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (isBefore(heap[parent]!, event)) break;
      heap[index] = heap[parent]!;
      index = parent;
    }
    heap[index] = event;
  }

  #siftDown(): void {
    const heap = this.#heap;
    const event = heap[0]!;
    let index = 0;
    for (;;) {
      let child = index * 2 + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (isBefore(event, heap[child]!)) break;
      heap[index] = heap[child]!;
      index = child;
    }
    heap[index] = event;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.time < b.time || (a.time === b.time && a.order < b.order);
}
