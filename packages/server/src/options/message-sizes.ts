import { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The write size that a server accepts even if `valueBytesMax` is small, because a transaction may
 * contain many small values.
 */
const WRITE_BYTES = 4 * MIB;
/** Allowance for the parts of a write other than its value: path, ids and field names. */
const OVERHEAD_BYTES = 64 * KIB;
/**
 * Clients batch up to this many bytes into a message before they append one more write, which may
 * have the maximum size.
 */
export const PACKED_BYTES = 128 * KIB;

/** The limits whose defaults depend on the server's memory. */
export type BufferLimits = Record<'historyBytesMax' | 'pendingBytesMax' | 'requestBytesInFlightMax', number>;

type Limits = BufferLimits & { readonly valueBytesMax: number };

/**
 * Maximum encoded size of one write (a whole transaction) in the log. It exceeds 4 MiB only if a
 * single value may, because a follower receives nothing else from the leader, not even heartbeats,
 * while it reads a write. All downstream limits (the leader's pending writes, peer frames, log
 * segments) fit a write of this size.
 */
export function writeBytesMax({ valueBytesMax, pendingBytesMax, requestBytesInFlightMax }: Limits): number {
  const wanted = Math.max(WRITE_BYTES, valueBytesMax + OVERHEAD_BYTES);
  return Math.min(wanted, pendingBytesMax, requestBytesInFlightMax - OVERHEAD_BYTES - PACKED_BYTES);
}

/**
 * Maximum size of a client message: the largest write, base64-encoded as in JSON, plus the
 * operations batched before it.
 */
export function messageBytesMax(limits: Limits): number {
  const bytes = Math.ceil((writeBytesMax(limits) * 4) / 3) + OVERHEAD_BYTES + PACKED_BYTES;
  return Math.min(bytes, limits.requestBytesInFlightMax);
}

/** The error message for a write that exceeds `writeBytesMax`. */
export function writeTooLargeMessage(bytes: number, bytesMax: number): string {
  return `The write has ${bytes} bytes, and the limit is ${bytesMax}. Use smaller values, or split the transaction.`;
}

/**
 * Overhead of one entry in the change history, in addition to three copies of the znode's value.
 */
const CHANGE_BYTES = 8 * KIB;

/** The lowest limits with which a server can handle values of `valueBytes`. */
export function leastBuffers(valueBytes: number): BufferLimits {
  return {
    historyBytesMax: 3 * valueBytes + CHANGE_BYTES,
    pendingBytesMax: 2 * valueBytes,
    requestBytesInFlightMax: 2 * valueBytes,
  };
}

/**
 * Lists the options that must be raised before this server can handle values of `valueBytes`, as
 * text such as `limits.pendingBytesMax = 2097152`. Returns undefined if the limits suffice.
 */
export function limitsToRaise(valueBytes: number, limits: Limits): string | undefined {
  if (valueBytesPossible(limits) >= valueBytes) return undefined;
  const least = { valueBytesMax: valueBytes, ...leastBuffers(valueBytes) };
  const names = Object.keys(least) as (keyof typeof least)[];
  const wanted = names.filter((name) => limits[name] < least[name]).map((name) => `limits.${name} = ${least[name]}`);
  return wanted.join(', ');
}

/**
 * The largest value that a server with these limits can handle, regardless of the cluster-wide
 * value limit. It is at least `valueBytesMax`, and more if a larger value fits into a write, the
 * request buffers and the change history.
 */
export function valueBytesPossible(limits: Limits): number {
  const ofHistory = Math.floor((limits.historyBytesMax - CHANGE_BYTES) / 3);
  const ofRequests = Math.floor(Math.min(limits.pendingBytesMax, limits.requestBytesInFlightMax) / 2);
  return Math.min(VALUE_BYTES_LIMIT_MAX, ofHistory, ofRequests, writeBytesMax(limits) - OVERHEAD_BYTES);
}
