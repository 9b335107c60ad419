import type { Zxid } from '@zkl/consensus';

/** Packs a zxid into the 64-bit form of the public API: `epoch << 32 | counter`. */
export function zxidToBigint(zxid: Zxid): bigint {
  return (BigInt(zxid.epoch) << 32n) | BigInt(zxid.counter);
}

/** Splits a 64-bit zxid into its epoch and counter. */
export function zxidFromBigint(value: bigint): Zxid {
  return { epoch: Number(value >> 32n), counter: Number(value & 0xffff_ffffn) };
}
