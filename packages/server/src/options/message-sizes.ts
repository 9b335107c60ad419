import { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';
import type { ServerOptions } from './resolve-options.js';

const KIB = 1024;
const MIB = 1024 * KIB;

/** What every server takes in one write, however small its values are to be: a transaction of many of them. */
const WRITE_BYTES = 4 * MIB;
/** Room for what a write holds beside one value: path, ids, names of fields. */
const OVERHEAD_BYTES = 64 * KIB;
/** What clients pack into a message before a write of any size. */
const PACKED_BYTES = 128 * KIB;

type Limits = Pick<ServerOptions['limits'], 'valueBytesMax' | 'pendingBytesMax' | 'requestBytesInFlightMax'>;

/**
 * Bytes of the largest write, as it goes to the log: a whole transaction. More than 4 MiB only where a value may have more: a follower reads one write at a time, and
 * hears nothing else of its leader meanwhile. Every bound behind it (the leader's pending writes, frames between servers, a segment of the log) has room for it.
 */
export function writeBytesMax({ valueBytesMax, pendingBytesMax, requestBytesInFlightMax }: Limits): number {
  const wanted = Math.max(WRITE_BYTES, valueBytesMax + OVERHEAD_BYTES);
  return Math.min(wanted, pendingBytesMax, requestBytesInFlightMax - OVERHEAD_BYTES - PACKED_BYTES);
}

/** Bytes of the largest message that is read: the largest write as base64, for JSON, and what was packed before it. */
export function messageBytesMax(limits: Limits): number {
  const bytes = Math.ceil((writeBytesMax(limits) * 4) / 3) + OVERHEAD_BYTES + PACKED_BYTES;
  return Math.min(bytes, limits.requestBytesInFlightMax);
}

/** What the caller of a write that is larger is told. */
export function tooLargeWords(bytes: number, bytesMax: number): string {
  return `The write has ${bytes} bytes, and the limit is ${bytesMax}: a transaction may be parted.`;
}

/** What a change of a znode takes in the history beside its value, which is there three times. */
const CHANGE_BYTES = 8 * KIB;

/**
 * What a server with these options needs to have room for values of this size, in the words of the
 * options; undefined when it has.
 */
export function missingRoom(valueBytes: number, limits: ServerOptions['limits']): string | undefined {
  if (valueBytesPossible(limits) >= valueBytes) return undefined;
  const least = {
    valueBytesMax: valueBytes,
    historyBytesMax: 3 * valueBytes + CHANGE_BYTES,
    pendingBytesMax: 2 * valueBytes,
    requestBytesInFlightMax: 2 * valueBytes,
  };
  const names = Object.keys(least) as (keyof typeof least)[];
  const wanted = names.filter((name) => limits[name] < least[name]).map((name) => `limits.${name} = ${least[name]}`);
  return wanted.join(', ');
}

/**
 * The largest value that a server with these options has room for, whatever limit the cluster has: as many
 * bytes as its own option says, or what fits into the least that is taken in one write.
 */
export function valueBytesPossible(limits: ServerOptions['limits']): number {
  const ofHistory = Math.floor((limits.historyBytesMax - CHANGE_BYTES) / 3);
  const ofRequests = Math.floor(Math.min(limits.pendingBytesMax, limits.requestBytesInFlightMax) / 2);
  return Math.min(VALUE_BYTES_LIMIT_MAX, ofHistory, ofRequests, writeBytesMax(limits) - OVERHEAD_BYTES);
}
