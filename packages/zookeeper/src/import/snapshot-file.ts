// A file `snapshot.<zxid>` has all transactions up to that zxid, and any part of later ones:
//
//   header    "ZKSN", int version, long unused
//   sessions  int count, then for each: long id, int timeout
//   ACLs      int count, then for each: long key, vector of (int permissions, scheme, id)
//   znodes    parents first: string path ("" for the root), buffer data, long key of the ACL, stat
//   end       string "/", seal
//   digest    from 3.6 on, unless disabled: long last zxid, int version, long digest, seal
//   last zxid from 3.9 on, unless disabled: long last zxid, seal
//
// A seal is the Adler-32 of all bytes before it, as a long, and the string "/".
import { compareZxids, ZXID_ZERO, type Acl, type Zxid } from '@zkl/wire';
import type { JuteReader } from '../jute.ts';
import { ChunkedInput } from './chunked-input.ts';
import { keyOf, MISSING_ACL, readTime, type DataTree, type ZnodeRecord } from './data-tree.ts';
import { FormatError } from './import-error.ts';

const SLASH = 0x2f;
const OPEN_ACL_KEY = -1;
const SEAL_BYTES = 13;
const DIGEST_BYTES = 20;
const ZXID_BYTES = 8;

/** The latest write that a snapshot shows. */
export interface SnapshotEnd {
  /** The log must reach this zxid, or the tree would have only a part of some transactions. */
  zxid: Zxid;
  timeMs: number;
}

/**
 * Reads an uncompressed snapshot into an empty tree.
 *
 * @throws FormatError, after which the tree is unusable.
 */
export async function decodeSnapshot(chunks: AsyncIterator<Uint8Array>, tree: DataTree): Promise<SnapshotEnd> {
  const input = new ChunkedInput(chunks, true);
  if (!(await input.readHeader('ZKSN'))) throw new FormatError('is cut off within its header');
  await readCounted(input, (reader) => {
    const session = { id: reader.zxid(), timeoutMs: reader.int() };
    tree.sessions.set(keyOf(session.id), session);
  });
  const acls = new Map<number, Acl | undefined>([[OPEN_ACL_KEY, undefined]]);
  await readCounted(input, (reader) => acls.set(reader.long(), tree.readAcl(reader)));

  const end: SnapshotEnd = { zxid: ZXID_ZERO, timeMs: 0 };
  await input.readRecords((reader) => {
    const pathStart = reader.skip(reader.int());
    const pathEnd = reader.at;
    if (pathEnd === pathStart + 1 && reader.bytes[pathStart] === SLASH) return false;
    const znode = readZnode(reader, acls);
    if (pathEnd === pathStart) tree.putRoot(znode);
    else if (tree.put(reader.bytes, pathStart, pathEnd, znode) === undefined) {
      throw new FormatError(`has a znode without a parent before byte ${input.position}`);
    }
    include(end, znode.stat.mzxid);
    include(end, znode.stat.pzxid);
    end.timeMs = Math.max(end.timeMs, znode.stat.mtimeMs);
    return true;
  });
  await readSeal(input);

  for (const bytes of [DIGEST_BYTES, ZXID_BYTES]) {
    if (!(await input.fill(bytes + SEAL_BYTES))) continue;
    include(end, input.reader.zxid());
    input.reader.skip(bytes - ZXID_BYTES);
    await readSeal(input);
  }
  if (await input.fill(1)) throw new FormatError(`is cut off or damaged at byte ${input.position}`);
  return end;
}

async function readCounted(input: ChunkedInput, readItem: (reader: JuteReader) => unknown): Promise<void> {
  let left: number | undefined;
  await input.readRecords((reader) => {
    if (left === undefined) left = reader.int();
    else {
      readItem(reader);
      left--;
    }
    return left > 0;
  });
}

function readZnode(reader: JuteReader, acls: ReadonlyMap<number, Acl | undefined>): ZnodeRecord {
  const data = reader.buffer();
  const aclKey = reader.long();
  const czxid = reader.zxid();
  const mzxid = reader.zxid();
  const ctimeMs = readTime(reader);
  const mtimeMs = readTime(reader);
  const version = reader.int();
  // ZooKeeper calls this field `cversion`, but counts only creates in it.
  const creates = reader.int();
  const aversion = reader.int();
  const owner = reader.zxid();
  const pzxid = reader.zxid();
  const acl = acls.has(aclKey) ? acls.get(aclKey) : MISSING_ACL;
  return { data, acl, owner, stat: { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, aversion, creates } };
}

/** A zxid with the counter 0 marks the start of an epoch, and belongs to no transaction. */
function include(end: SnapshotEnd, zxid: Zxid): void {
  if (zxid.counter !== 0 && compareZxids(zxid, end.zxid) > 0) end.zxid = zxid;
}

async function readSeal(input: ChunkedInput): Promise<void> {
  const { checksum, position, reader } = input;
  if (!(await input.fill(SEAL_BYTES))) throw new FormatError(`is cut off at byte ${position}`);
  const isIntact = reader.long() === checksum && reader.int() === 1 && reader.bytes[reader.skip(1)] === SLASH;
  if (!isIntact) throw new FormatError(`does not match its checksum at byte ${position}`);
}
