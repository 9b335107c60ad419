/** The fields of a block that `apply` needs. A `Block` of @zkl/consensus satisfies it. */
export interface CommittedBlock {
  readonly epoch: number;
  /** The leader that proposed the block. */
  readonly leader: number;
  /** The counter in the zxid of the block's first write. */
  readonly firstCounter: number;
  /** The number of writes in the block. */
  readonly count: number;
  /** The leader's wall clock, in milliseconds since the Unix epoch. */
  readonly timeMs: number;
  /** The writes, each prefixed with its length as a little-endian uint32. */
  readonly payload: Uint8Array;
}

/** Returns the end offset of the write whose length prefix is at `at`, or -1 if it is truncated. */
export function endOfWrite(payload: Uint8Array, at: number): number {
  if (at + 4 > payload.length) return -1;
  const length = payload[at]! + payload[at + 1]! * 0x100 + payload[at + 2]! * 0x1_0000 + payload[at + 3]! * 0x100_0000;
  const end = at + 4 + length;
  return end > payload.length ? -1 : end;
}
