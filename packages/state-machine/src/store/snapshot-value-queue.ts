import type { Arena, ArenaRef } from './arena.ts';

/** The queue's records have owners from this number on, which no znode's slot reaches. */
export const FIRST_QUEUE_OWNER = 1 << 30;
/** Small enough to leave little space unused at the end of a slab. */
const RECORD_BYTES = 1 << 14;

/**
 * A FIFO queue of bytes in an arena, for the old values that a snapshot has yet to write. There
 * they take the space that deleted values have left, so deletes during a snapshot need no memory.
 *
 * `push` and `shift` may move any record of the arena. Their lengths must be multiples of 16 KiB.
 */
export class ArenaQueue {
  readonly #arena: Arena;
  /** The records by owner, oldest first. */
  readonly #refs = new Map<number, ArenaRef>();
  #pushed = 0;
  #arenaBytes = 0;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  /** The queue's part of the arena's `liveBytes`. */
  get arenaBytes(): number {
    return this.#arenaBytes;
  }

  onMove(owner: number, to: ArenaRef): void {
    this.#refs.set(owner, to);
  }

  push(bytes: Uint8Array): void {
    const arena = this.#arena;
    const before = arena.liveBytes;
    for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
      const owner = ownerOf(this.#pushed++);
      const ref = arena.allocate(owner, RECORD_BYTES);
      this.#refs.set(owner, ref);
      arena.slab(ref).bytes.set(bytes.subarray(at, at + RECORD_BYTES), arena.offset(ref));
    }
    this.#arenaBytes += arena.liveBytes - before;
  }

  /** Fills `target` with the oldest bytes, and removes them. */
  shift(target: Uint8Array): void {
    const arena = this.#arena;
    const before = arena.liveBytes;
    for (let at = 0; at < target.length; at += RECORD_BYTES) {
      const owner = ownerOf(this.#pushed - this.#refs.size);
      const ref = this.#refs.get(owner)!;
      const offset = arena.offset(ref);
      target.set(arena.slab(ref).bytes.subarray(offset, offset + RECORD_BYTES), at);
      this.#refs.delete(owner);
      arena.free(ref);
    }
    this.#arenaBytes += arena.liveBytes - before;
  }
}

function ownerOf(position: number): number {
  return FIRST_QUEUE_OWNER + (position % FIRST_QUEUE_OWNER);
}
