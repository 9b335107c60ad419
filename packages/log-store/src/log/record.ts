import { decodeMemberList, encodeMemberList, takeRoomBefore, type Block, type MemberList } from '@zkl/consensus';
import { blockFault } from '@zkl/consensus/internal';
import { checksum, viewOf } from '../base/bytes.ts';
import { LogStoreError } from '../base/errors.ts';
import { RECORD_HEADER_BYTES, RECORD_MAGIC } from '../base/format.ts';

/**
 * A record is the checksummed, little-endian encoding of a block, which is used both on disk and
 * between servers. Its byte offsets are:
 *
 *     0 magic, 4 CRC of the rest, 8 payload length, 12 epoch, 16 leader, 20 first counter,
 *     24 count, 28 previous epoch, 32 previous counter, 36 committed epoch, 40 committed counter,
 *     44 kind, 48 time (float64), 56 payload
 *
 * The payload of a members block is its member list. The decoded block has that list in `members`
 * and an empty `payload`, so every reader of writes sees an empty block.
 *
 * A record contains the zxid of the previous block, so its place in the log can be verified
 * wherever it is read.
 */

const KIND_WRITES = 0;
const KIND_MEMBERS = 1;

export interface DecodedRecord {
  /**
   * The block's `payload` and `record` are views of the input. Copy them before reusing that
   * buffer.
   */
  readonly block: Block;
  /** The offset at which the next record starts. */
  readonly end: number;
}

/** Encodes a block as a record. Prefer `recordOf`, which caches the result. */
export function encodeRecord(block: Block): Uint8Array {
  const payload = block.members === undefined ? block.payload : encodeMemberList(block.members);
  const inPlace = takeRoomBefore(payload, RECORD_HEADER_BYTES);
  const record = inPlace ?? new Uint8Array(RECORD_HEADER_BYTES + payload.byteLength);
  const view = viewOf(record);
  view.setUint32(0, RECORD_MAGIC, true);
  view.setUint32(8, payload.byteLength, true);
  view.setUint32(12, block.epoch, true);
  view.setUint32(16, block.leader, true);
  view.setUint32(20, block.firstCounter, true);
  view.setUint32(24, block.count, true);
  view.setUint32(28, block.prevEpoch, true);
  view.setUint32(32, block.prevCounter, true);
  view.setUint32(36, block.committedEpoch, true);
  view.setUint32(40, block.committedCounter, true);
  view.setUint32(44, block.members === undefined ? KIND_WRITES : KIND_MEMBERS, true);
  view.setFloat64(48, block.timeMs, true);
  if (inPlace === undefined) record.set(payload, RECORD_HEADER_BYTES);
  view.setUint32(4, checksum(record, 8, record.byteLength), true);
  return record;
}

/** Returns the block's record, which is encoded on the first call and cached in the block. */
export function recordOf(block: Block): Uint8Array {
  block.record ??= encodeRecord(block);
  return block.record;
}

/** Whether the cached record names another zxid, as in a block made by `{ ...previous }`. */
export function hasForeignRecord({ record, epoch, firstCounter }: Block): boolean {
  if (record === undefined) return false;
  const view = viewOf(record);
  return view.getUint32(12, true) !== epoch || view.getUint32(20, true) !== firstCounter;
}

/**
 * Returns the length in the header of the record at `offset`, without verifying the record. Returns
 * undefined if the header is incomplete or invalid.
 */
export function recordBytesAt(bytes: Uint8Array, offset: number): number | undefined {
  if (offset + RECORD_HEADER_BYTES > bytes.byteLength) return undefined;
  const view = viewOf(bytes);
  if (view.getUint32(offset, true) !== RECORD_MAGIC) return undefined;
  return RECORD_HEADER_BYTES + view.getUint32(offset + 8, true);
}

/**
 * Decodes and verifies the record at `offset`.
 *
 * @throws LogStoreError RECORD_INVALID if the record is truncated, fails its checksum, or has
 *   invalid fields.
 */
export function decodeRecord(bytes: Uint8Array, offset = 0): DecodedRecord {
  const size = recordBytesAt(bytes, offset);
  if (size === undefined) throw invalid('there is no record header');
  const end = offset + size;
  if (end > bytes.byteLength) throw invalid('it is cut short');
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset, RECORD_HEADER_BYTES);
  if (view.getUint32(4, true) !== checksum(bytes, offset + 8, end)) throw invalid('its checksum is wrong');
  const kind = view.getUint32(44, true);
  if (kind !== KIND_WRITES && kind !== KIND_MEMBERS) {
    // The field lets readers of backups tell a later release's record from a damaged one.
    throw Object.assign(invalid(`it has the unknown kind ${kind}`), { unknownKind: kind });
  }
  const start = offset + RECORD_HEADER_BYTES;
  const block: Block = {
    epoch: view.getUint32(12, true),
    leader: view.getUint32(16, true),
    firstCounter: view.getUint32(20, true),
    count: view.getUint32(24, true),
    prevEpoch: view.getUint32(28, true),
    prevCounter: view.getUint32(32, true),
    committedEpoch: view.getUint32(36, true),
    committedCounter: view.getUint32(40, true),
    timeMs: view.getFloat64(48, true),
    payload: bytes.subarray(start, kind === KIND_MEMBERS ? start : end),
    record: bytes.subarray(offset, end),
  };
  // A faulty peer can send invalid fields with a valid checksum.
  const fault = blockFault(block);
  if (fault !== undefined) throw invalid(fault);
  if (kind === KIND_WRITES) return { block, end };
  return { block: { ...block, members: membersIn(bytes.subarray(start, end)) }, end };
}

function membersIn(payload: Uint8Array): MemberList {
  try {
    return decodeMemberList(payload);
  } catch (error) {
    throw invalid((error as Error).message);
  }
}

function invalid(why: string): LogStoreError {
  return new LogStoreError('RECORD_INVALID', `These bytes are not a valid record: ${why}.`);
}
