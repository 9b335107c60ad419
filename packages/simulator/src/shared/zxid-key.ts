import type { Zxid } from '@zkl/consensus';

/** Converts a zxid to a number with the same order. Exact up to epoch 2^21. */
export function keyOf(zxid: Zxid): number {
  return zxid.epoch * 0x1_0000_0000 + zxid.counter;
}
