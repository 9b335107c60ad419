// The transactions of ZooKeeper's log, as `zookeeper.jute` and `DataTree.processTxn` define them.
import { ZXID_ZERO, type Zxid } from '@zkl/wire';
import { JuteReader } from '../jute.ts';
import { OP } from '../protocol.ts';
import { keyOf, newStat, readTime, type DataTree } from './data-tree.ts';
import { FormatError } from './import-error.ts';
import { CONTAINER_OWNER, ownerOfTtl } from './ephemeral-owner.ts';

/** The version of the digest that ZooKeeper 3.6 to 3.9 append to each transaction. */
export const DIGEST_VERSION = 2;
const DIGEST_BYTES = 12;

export interface TransactionHeader {
  readonly session: Zxid;
  readonly zxid: Zxid;
  readonly timeMs: number;
  readonly type: number;
}

export function readTransactionHeader(reader: JuteReader): TransactionHeader {
  const session = reader.zxid();
  // The client's request number.
  reader.skip(4);
  return { session, zxid: reader.zxid(), timeMs: readTime(reader), type: reader.int() };
}

/**
 * Applies the transaction that follows `header`. Returns the digest of ZooKeeper's tree after it,
 * as two halves, if the transaction has one.
 */
export function applyTransaction(tree: DataTree, header: TransactionHeader, reader: JuteReader): Zxid | undefined {
  if (header.type === OP.multi) applyMulti(tree, header, reader);
  else applyOperation(tree, header, header.type, reader);
  return hasOnlyDigest(reader) ? readDigest(reader) : undefined;
}

function applyMulti(tree: DataTree, header: TransactionHeader, reader: JuteReader): void {
  const operations = reader.vector(() => ({ type: reader.int(), start: reader.skip(reader.int()), end: reader.at }));
  // A failed multi keeps the operations before the failure, although it has changed nothing.
  if (operations.some(({ type }) => type === OP.error)) return;
  const body = new JuteReader();
  for (const { type, start, end } of operations)
    applyOperation(tree, header, type, body.reset(reader.bytes, start, end));
}

function applyOperation(tree: DataTree, header: TransactionHeader, type: number, reader: JuteReader): void {
  const { session, zxid } = header;
  switch (type) {
    case OP.create:
    case OP.create2:
    case OP.createContainer:
    case OP.createTtl:
      return create(tree, header, type, reader);
    case OP.delete:
    case OP.deleteContainer:
      return remove(tree, zxid, reader);
    case OP.setData:
    case OP.reconfig:
      return setData(tree, header, reader);
    case OP.setAcl:
      return setAcl(tree, reader);
    case OP.createSession:
      return void tree.sessions.set(keyOf(session), { id: session, timeoutMs: reader.int() });
    case OP.closeSession:
      // From 3.6 on it lists the ephemeral znodes, unless `closeSessionTxn.enabled` is false.
      if (reader.left > 0 && !hasOnlyDigest(reader)) reader.vector(() => remove(tree, zxid, reader));
      return void tree.closeSession(session, zxid);
    case OP.check:
      reader.buffer();
      return void reader.int();
    case OP.error:
      return void reader.int();
    default:
      throw new FormatError(`has a transaction of the unknown type ${type}`);
  }
}

function create(tree: DataTree, { session, zxid, timeMs }: TransactionHeader, type: number, reader: JuteReader): void {
  const pathStart = reader.skip(reader.int());
  const pathEnd = reader.at;
  const data = reader.buffer();
  const acl = tree.readAcl(reader);
  let owner = type === OP.createContainer ? CONTAINER_OWNER : ZXID_ZERO;
  if ((type === OP.create || type === OP.create2) && reader.bool()) owner = session;
  const parentCreates = reader.int();
  if (type === OP.createTtl) owner = ownerOfTtl(reader.zxid());
  const parent = tree.put(reader.bytes, pathStart, pathEnd, { data, acl, owner, stat: newStat(zxid, timeMs) });
  if (parent !== undefined) tree.onChildChange(parent, zxid, parentCreates);
}

function remove(tree: DataTree, zxid: Zxid, reader: JuteReader): void {
  tree.delete(reader.bytes, reader.skip(reader.int()), reader.at, zxid);
}

function setData({ builder }: DataTree, { zxid, timeMs }: TransactionHeader, reader: JuteReader): void {
  const node = builder.find(reader.bytes, reader.skip(reader.int()), reader.at);
  const data = reader.buffer();
  const version = reader.int();
  if (node === undefined) return;
  builder.setData(node, data);
  builder.setStat(node, { ...builder.stat(node), version, mzxid: zxid, mtimeMs: timeMs });
}

function setAcl(tree: DataTree, reader: JuteReader): void {
  const { builder } = tree;
  const node = builder.find(reader.bytes, reader.skip(reader.int()), reader.at);
  const acl = tree.readAcl(reader);
  const aversion = reader.int();
  if (node === undefined) return;
  tree.setAcl(node, acl);
  builder.setStat(node, { ...builder.stat(node), aversion });
}

/** A list of two paths also starts with the number 2, but is longer than a digest. */
function hasOnlyDigest({ bytes, at, left }: JuteReader): boolean {
  return left === DIGEST_BYTES && bytes.readInt32BE(at) === DIGEST_VERSION;
}

function readDigest(reader: JuteReader): Zxid {
  reader.skip(4);
  return reader.zxid();
}
