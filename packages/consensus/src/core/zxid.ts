/**
 * A position in the total order of writes: the epoch of the leader that proposed the write, and a
 * counter within that epoch. It is two numbers here, for speed; only the public API uses one 64-bit
 * integer (`epoch << 32 | counter`). See Zab (DSN 2011), section 4.
 */
export interface Zxid {
  /** The leader's epoch (its term, in Raft), from 0 to 2^32 - 1. */
  readonly epoch: number;
  /** The write's position in its epoch, up to 2^32 - 1. The first write has counter 1. */
  readonly counter: number;
}

/** The position before the first write. */
export const ZXID_ZERO: Zxid = { epoch: 0, counter: 0 };

/**
 * The highest counter of an epoch. A leader that reaches it steps down, so that a new epoch starts.
 */
export const COUNTER_MAX = 0xffff_ffff;

/**
 * Returns a negative number if `a` is before `b`, 0 if they are equal, and a positive number
 * otherwise.
 */
export function compareZxid(a: Zxid, b: Zxid): number {
  return a.epoch - b.epoch || a.counter - b.counter;
}

export function sameZxid(a: Zxid, b: Zxid): boolean {
  return a.epoch === b.epoch && a.counter === b.counter;
}

export function minZxid(a: Zxid, b: Zxid): Zxid {
  return compareZxid(a, b) <= 0 ? a : b;
}

export function maxZxid(a: Zxid, b: Zxid): Zxid {
  return compareZxid(a, b) >= 0 ? a : b;
}

/** Formats a zxid as ZooKeeper does: `0x100000002` is epoch 1, counter 2. */
export function formatZxid(zxid: Zxid): string {
  if (zxid.epoch === 0) return `0x${zxid.counter.toString(16)}`;
  return `0x${zxid.epoch.toString(16)}${zxid.counter.toString(16).padStart(8, '0')}`;
}
