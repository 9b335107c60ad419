import type { Zxid } from '@zkl/wire';

let epochOfBase = 0;
let base = 0n;

/**
 * Converts a zxid to its public form, epoch << 32 | counter. The epoch's part is cached, because it
 * rarely changes.
 */
export function toBigint(zxid: Zxid): bigint {
  if (zxid.epoch !== epochOfBase) {
    epochOfBase = zxid.epoch;
    base = BigInt(epochOfBase) << 32n;
  }
  return base + BigInt(zxid.counter);
}

/** The inverse of {@link toBigint}. */
export function toZxid(value: bigint): Zxid {
  return { epoch: Number(value >> 32n), counter: Number(value & 0xffff_ffffn) };
}
