/**
 * A snapshot replaces the log up to its zxid, including the members blocks, so it must carry the
 * member list of that zxid. The list is a prefix of the snapshot's bytes, which lets transports and
 * log stores handle it like the state that follows:
 *
 *   the 16 bytes "zkl member list\n", a little-endian uint32 length, the logged member list
 *
 * If the log has never had a member list, the snapshot is only the state.
 */
import type { LoggedMemberList } from '../../core/member-list.ts';
import { compareZxid, type Zxid } from '../../core/zxid.ts';
import {
  decodeLoggedMemberList,
  encodeLoggedMemberList,
  MEMBER_LIST_BYTES_MAX,
  MemberListError,
} from '../member-list-codec.ts';
import type { SnapshotReader } from '../ports.ts';

const MAGIC = new TextEncoder().encode('zkl member list\n');
const LIST_AT = MAGIC.byteLength + 4;

/** An open snapshot whose `chunks` and `sizeBytes` cover only the state machine's bytes. */
export interface StateSnapshot extends SnapshotReader {
  /** The member list in effect at `zxid`. Undefined if the log had none by then. */
  readonly memberList?: LoggedMemberList | undefined;
}

interface Prefix {
  readonly memberList: LoggedMemberList | undefined;
  readonly prefixBytes: number;
  /** All bytes that were taken from the stream, which may be more than the prefix. */
  readonly taken: Uint8Array;
}

/** Returns the bytes that precede the state in a snapshot with this member list. */
export function encodeSnapshotPrefix(memberList: LoggedMemberList): Uint8Array {
  const list = encodeLoggedMemberList(memberList);
  const bytes = new Uint8Array(LIST_AT + list.byteLength);
  bytes.set(MAGIC);
  new DataView(bytes.buffer).setUint32(MAGIC.byteLength, list.byteLength, true);
  bytes.set(list, LIST_AT);
  return bytes;
}

/**
 * Separates a stored snapshot into its member list and its state. Closing the result closes
 * `reader`. If it fails, the caller must close `reader`.
 *
 * @throws MemberListError if the prefix is malformed.
 */
export async function splitSnapshot(reader: SnapshotReader): Promise<StateSnapshot> {
  const stream = reader.chunks[Symbol.asyncIterator]();
  const { memberList, prefixBytes, taken } = await readPrefix(stream, reader.zxid);
  return {
    zxid: reader.zxid,
    memberList,
    sizeBytes: reader.sizeBytes - prefixBytes,
    chunks: resume(taken.subarray(prefixBytes), stream),
    close: () => reader.close(),
  };
}

/**
 * Passes on all bytes of the snapshot at `zxid`, and first reports its member list.
 *
 * @throws MemberListError if the prefix is malformed.
 */
export async function* observePrefix(
  zxid: Zxid,
  chunks: AsyncIterable<Uint8Array>,
  onMemberList: (memberList: LoggedMemberList | undefined) => void,
): AsyncIterable<Uint8Array> {
  const stream = chunks[Symbol.asyncIterator]();
  const { memberList, taken } = await readPrefix(stream, zxid);
  try {
    onMemberList(memberList);
  } catch (error) {
    await stream.return?.();
    throw error;
  }
  yield* resume(taken, stream);
}

/**
 * Reads the member list from the start of a snapshot, and ends the stream on failure. Chunks may be
 * split anywhere, even inside the magic bytes.
 */
async function readPrefix(stream: AsyncIterator<Uint8Array>, zxid: Zxid): Promise<Prefix> {
  let taken: Uint8Array = new Uint8Array(0);
  const fill = async (length: number): Promise<boolean> => {
    while (taken.byteLength < length) {
      // A chunk is valid only until the next one is requested.
      const before = (taken = Uint8Array.from(taken));
      const next = await stream.next();
      if (next.done === true) return false;
      taken = before.byteLength === 0 ? next.value : concat(before, next.value);
    }
    return true;
  };
  try {
    for (let at = 0; at < MAGIC.byteLength; at++) {
      if (!(await fill(at + 1)) || taken[at] !== MAGIC[at]) return { memberList: undefined, prefixBytes: 0, taken };
    }
    if (!(await fill(LIST_AT))) throw new MemberListError('it is truncated');
    const length = new DataView(taken.buffer, taken.byteOffset, LIST_AT).getUint32(MAGIC.byteLength, true);
    if (length > MEMBER_LIST_BYTES_MAX) throw new MemberListError('it is too long');
    const prefixBytes = LIST_AT + length;
    if (!(await fill(prefixBytes))) throw new MemberListError('it is truncated');
    const memberList = decodeLoggedMemberList(taken.subarray(LIST_AT, prefixBytes));
    if (compareZxid(memberList.zxid, zxid) > 0) throw new MemberListError('it is newer than its snapshot');
    return { memberList, prefixBytes, taken };
  } catch (error) {
    await stream.return?.();
    throw error;
  }
}

async function* resume(first: Uint8Array, stream: AsyncIterator<Uint8Array>): AsyncIterable<Uint8Array> {
  try {
    if (first.byteLength > 0) yield first;
    for (let next = await stream.next(); next.done !== true; next = await stream.next()) yield next.value;
  } finally {
    await stream.return?.();
  }
}

function concat(first: Uint8Array, second: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(first.byteLength + second.byteLength);
  bytes.set(first);
  bytes.set(second, first.byteLength);
  return bytes;
}
