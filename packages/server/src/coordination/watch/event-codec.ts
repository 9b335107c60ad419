// Writes the fields of a `WatchBatch` straight from the change history, byte for byte as the
// generated code would. That code needs a message object for each event, and is several times
// slower.
import type { Zxid } from '@zkl/consensus';
import { ChangeType as ProtoChangeType } from '@zkl/protocol';
import type { ChangeView, Stat } from '@zkl/state-machine';
import type { ByteWriter, ChangeType } from '@zkl/wire';
import { FLAG_DATA, FLAG_PREVIOUS, FLAG_STAT } from './watch-spec.ts';

const TYPES: Readonly<Record<ChangeType, ProtoChangeType>> = {
  created: ProtoChangeType.CREATED,
  set: ProtoChangeType.SET,
  deleted: ProtoChangeType.DELETED,
};

/** The field numbers of `WatchBatch`, `WatchEvent` and `Stat`. */
const BATCH = { zxid: 2, events: 3 } as const;
const EVENT = { type: 1, path: 2, stat: 3, data: 4, previousData: 5 } as const;
const STAT = {
  czxid: 1,
  mzxid: 2,
  ctime: 3,
  mtime: 4,
  version: 5,
  cversion: 6,
  aversion: 7,
  ephemeralOwner: 8,
  dataLength: 9,
  numChildren: 10,
  pzxid: 11,
} as const;

const LENGTH_DELIMITED = 2;
/** A tag and a varint of 64 bits. */
const NUMBER_BYTES_MAX = 11;
const TWO_TO_32 = 2 ** 32;

/** The parts of a change that an event can carry. */
export type EventSource = Pick<ChangeView, 'type' | 'pathBytes' | 'stat' | 'data' | 'previousData'>;

/** Writes `WatchBatch.zxid`. */
export function writeBatchZxid(zxid: Zxid, out: ByteWriter): void {
  writeZxid(BATCH.zxid, zxid, out);
}

/**
 * Writes one item of `WatchBatch.events`.
 *
 * @param flags - The optional fields to include, from `flagsOf`.
 */
export function writeEvent(change: EventSource, flags: number, out: ByteWriter): void {
  const { type } = change;
  const start = beginMessage(BATCH.events, out);
  writeInteger(EVENT.type, TYPES[type], out);
  writeBytes(EVENT.path, change.pathBytes, out);
  if ((flags & FLAG_STAT) !== 0) writeStat(change.stat, out);
  if ((flags & FLAG_DATA) !== 0 && type !== 'deleted') writeBytes(EVENT.data, change.data, out);
  if ((flags & FLAG_PREVIOUS) !== 0 && type !== 'created') writeBytes(EVENT.previousData, change.previousData, out);
  out.endPart(start);
}

function writeStat(stat: Stat, out: ByteWriter): void {
  const start = beginMessage(EVENT.stat, out);
  writeZxid(STAT.czxid, stat.czxid, out);
  writeZxid(STAT.mzxid, stat.mzxid, out);
  writeInteger(STAT.ctime, stat.ctimeMs, out);
  writeInteger(STAT.mtime, stat.mtimeMs, out);
  writeInteger(STAT.version, stat.version, out);
  writeInteger(STAT.cversion, stat.cversion, out);
  writeInteger(STAT.aversion, stat.aversion, out);
  writeZxid(STAT.ephemeralOwner, stat.ephemeralOwner, out);
  writeInteger(STAT.dataLength, stat.dataLength, out);
  writeInteger(STAT.numChildren, stat.numChildren, out);
  writeZxid(STAT.pzxid, stat.pzxid, out);
  out.endPart(start);
}

function beginMessage(field: number, out: ByteWriter): number {
  out.u8((field << 3) | LENGTH_DELIMITED);
  return out.beginPart();
}

function writeBytes(field: number, bytes: Uint8Array | null, out: ByteWriter): void {
  if (bytes === null) return;
  out.u8((field << 3) | LENGTH_DELIMITED);
  out.varint(bytes.length);
  out.raw(bytes);
}

function writeZxid(field: number, { epoch, counter }: Zxid, out: ByteWriter): void {
  writeWords(field, epoch | 0, counter | 0, out);
}

/** Protobuf extends the sign of a negative int32 to 64 bits. */
function writeInteger(field: number, value: number, out: ByteWriter): void {
  writeWords(field, Math.floor(value / TWO_TO_32) | 0, value | 0, out);
}

/** Writes a varint of 64 bits, unless it has the default value 0. */
function writeWords(field: number, highWord: number, lowWord: number, out: ByteWriter): void {
  if (highWord === 0 && lowWord === 0) return;
  out.reserve(NUMBER_BYTES_MAX);
  const { bytes } = out;
  let at = out.length;
  let high = highWord;
  let low = lowWord;
  bytes[at++] = field << 3;
  while (high !== 0 || (low & ~0x7f) !== 0) {
    bytes[at++] = (low & 0x7f) | 0x80;
    low = (low >>> 7) | (high << 25);
    high >>>= 7;
  }
  bytes[at++] = low;
  out.length = at;
}
