import { writeAcl, writeAuthIds } from '../acl/acl-codec.ts';
import { isOpenAcl } from '../acl/acl.ts';
import { ByteWriter, checkedCount } from '../encoding/byte-writer.ts';
import { COMMAND_KINDS } from './command-kinds.ts';
import * as k from './command-layout.ts';
import type {
  ClientCommand,
  Command,
  CreateCommand,
  Quota,
  TransactionOperation,
  WriteGuard,
  WriteId,
} from './commands.ts';
import { CLIENT_ID_CHARS_MAX, SECRET_HASH_BYTES } from '../limits.ts';
import * as r from './cluster-commands.ts';
import type { SessionId } from '../stat.ts';
import { checkedVersion, checkedZxid, writeCompare, writeMode, writeOperation } from './transaction-codec.ts';

const SCRATCH_BYTES = 16_384;
/** What `encodeCommand` writes to before it knows how long the command is. */
let scratch: ByteWriter | undefined;

/** The optional fields that are encoded together with a command. */
export interface CommandTags {
  /** Makes the write exactly-once. Without a write id, it is applied each time it is sent. */
  readonly writeId?: WriteId | undefined;
  /**
   * The session that the write belongs to. The write fails with SESSION_EXPIRED if that session is
   * not open. Default: none.
   */
  readonly session?: SessionId | undefined;
  /**
   * If true, the write fails with OUT_OF_ORDER unless its request id is one more than the highest
   * that the cluster has seen from this client. This keeps pipelined writes in order across
   * retries. Needs a write id. Default false.
   */
  readonly ordered?: boolean | undefined;
  /** Makes the write a guarded write. Needs a session. Default: none. */
  readonly guard?: WriteGuard | undefined;
}

/** Whether a write id is within the ranges that {@link WriteId} documents. */
export function isValidWriteId(writeId: WriteId): boolean {
  const { clientId, requestId, answeredThrough } = writeId;
  if (clientId.length < 1 || clientId.length > 2 * CLIENT_ID_CHARS_MAX) return false;
  if (!Number.isSafeInteger(requestId) || requestId < 1) return false;
  if (!Number.isSafeInteger(answeredThrough) || answeredThrough < 0) return false;
  return clientId.length <= CLIENT_ID_CHARS_MAX || [...clientId].length <= CLIENT_ID_CHARS_MAX;
}

/**
 * Encodes one write as it is stored in a block. `command-layout.ts` describes the layout. Paths,
 * data sizes and similar limits are not checked here: the state machine checks them in `apply`.
 *
 * @throws RangeError for a value that the layout cannot represent: an invalid write id, a version
 *   that is not an int32, an invalid zxid or session id, a TTL without a TTL mode, an ACL without a
 *   guard, or a guard on a command that cannot have one.
 */
export function encodeCommand(command: Command, tags: CommandTags = {}): Uint8Array {
  // A writer for each would cost as much as what it writes.
  const writer = (scratch ??= new ByteWriter(SCRATCH_BYTES));
  writer.reset();
  writer.reserve(sizeHint(command));
  writeCommand(command, tags, writer);
  // One that has grown is not kept.
  if (writer.bytes.length > SCRATCH_BYTES) scratch = undefined;
  return writer.content();
}

/** Like `encodeCommand`, but appends the bytes to a writer. */
export function writeCommand(command: Command, tags: CommandTags, writer: ByteWriter): void {
  if (tags.guard !== undefined) return writeGuarded(command, tags, tags.guard, writer);
  if (hasAcl(command)) throw new RangeError('an ACL is allowed only in a guarded write');
  const kind = kindOf(command);
  if (r.isRuleKind(kind) && (tags.writeId ?? tags.session) !== undefined)
    throw new RangeError('this kind of command must not have a write id or a session');
  writeHead(kind, tags, writer);
  switch (command.kind) {
    case 'setAcl':
      throw new RangeError('setAcl is allowed only as a guarded write');
    case 'sessionAttach':
      if (tags.session === undefined) throw new RangeError('sessionAttach needs the session to attach');
      return;
    case 'reap':
      writer.varint(command.nodes.length);
      for (const { path, czxid } of command.nodes) {
        writer.text(path);
        writer.zxid(checkedZxid(czxid));
      }
      return;
    case 'sessionsExpire':
      writer.varint(command.sessions.length);
      for (const session of command.sessions) writer.zxid(checkedZxid(session));
      return;
    case 'sessionsCheckpoint':
      writer.varint(command.checkpoints.length);
      for (const { session, idleMs } of command.checkpoints) {
        if (idleMs >>> 0 !== idleMs) throw new RangeError('an idle time must be an integer from 0 to 2^32 - 1');
        writer.zxid(checkedZxid(session));
        writer.varint(idleMs);
      }
      return;
    case 'raiseLevel':
    case 'setLimits':
    case 'planLevel':
    case 'nameHistory':
      return r.writeRuleCommand(command, writer);
    default:
      return writeClientBody(command, writer);
  }
}

function hasAcl(command: Command | TransactionOperation): boolean {
  if (command.kind === 'transaction') return command.then.some(hasAcl) || command.else.some(hasAcl);
  return command.kind === 'create' && command.acl !== undefined;
}

function writeGuarded(command: Command, tags: CommandTags, guard: WriteGuard, writer: ByteWriter): void {
  const { attachment, authIds } = guard;
  if (tags.session === undefined) throw new RangeError('a guarded write needs a session');
  if (attachment >>> 0 !== attachment) throw new RangeError('an attachment number must be a uint32');
  writeHead(k.KIND_GUARDED, tags, writer);
  writer.varint(attachment);
  writeAuthIds(authIds, writer);
  writer.u8(kindOf(command));
  switch (command.kind) {
    case 'create':
      writeGuardedCreateHead(command, writer);
      return writeTail(command.data, writer);
    case 'set':
    case 'delete':
      return writeClientBody(command, writer);
    case 'setAcl':
      writer.int32(checkedVersion(command.expectedVersion));
      writer.text(command.path);
      return writeAcl(command.acl, writer);
    case 'transaction':
      if (command.compares.length + command.else.length > 0)
        throw new RangeError('a guarded transaction must not have comparisons or an else branch');
      writer.varint(0);
      writer.varint(command.then.length);
      for (const operation of command.then) writeGuardedOperation(operation, writer);
      return writer.varint(0);
    default:
      throw new RangeError(`${command.kind} is not allowed in a guarded write`);
  }
}

function writeGuardedOperation(operation: TransactionOperation, writer: ByteWriter): void {
  switch (operation.kind) {
    case 'create':
      writer.u8(k.KIND_CREATE);
      writeGuardedCreateHead(operation, writer);
      return writer.data(operation.data);
    case 'set':
    case 'delete':
    case 'check':
      return writeOperation(operation, writer);
    default:
      throw new RangeError(`${operation.kind} is not allowed in a guarded write`);
  }
}

/** Writes the mode, ACL and path. `writeMode` omits the ACL to keep it out of the SDK's bundle. */
function writeGuardedCreateHead(create: CreateCommand, writer: ByteWriter): void {
  if (create.ifAbsent === true) throw new RangeError('ifAbsent is not allowed in a guarded write');
  const modeAt = writer.length;
  writeMode(create, writer);
  if (create.acl !== undefined && !isOpenAcl(create.acl)) {
    writer.bytes[modeAt]! |= k.MODE_HAS_ACL;
    writeAcl(create.acl, writer);
  }
  writer.text(create.path);
}

/** Like `writeCommand`, but lets a bundler omit the encoders that only servers need. */
export function writeClientCommand(command: ClientCommand, tags: CommandTags, writer: ByteWriter): void {
  writeHead(clientKindOf(command), tags, writer);
  writeClientBody(command, writer);
}

function clientKindOf(command: ClientCommand): number {
  if (command.kind === 'createWithParents' && command.containers) return k.KIND_CREATE_WITH_CONTAINERS;
  return command.kind === 'put' && command.ttlMs !== undefined ? k.KIND_PUT_WITH_TTL : CLIENT_KINDS[command.kind];
}

function writeHead(kind: number, tags: CommandTags, writer: ByteWriter): void {
  const { writeId, session, ordered = false } = tags;
  if (ordered && writeId === undefined) throw new RangeError('an ordered write needs a write id');
  if (session === undefined && kind === k.KIND_SESSION_CLOSE)
    throw new RangeError('sessionClose needs the session to close');
  const flags =
    (writeId === undefined ? 0 : k.HAS_WRITE_ID) |
    (session === undefined ? 0 : k.HAS_SESSION) |
    (ordered ? k.IS_ORDERED : 0);
  writer.u8(kind | flags);
  if (writeId !== undefined) writeWriteId(writeId, writer);
  if (session !== undefined) {
    if (session.epoch === 0 || session.counter === 0)
      throw new RangeError('the epoch and counter of a session id must be above zero');
    writer.zxid(checkedZxid(session));
  }
}

const CLIENT_KINDS: Readonly<Record<ClientCommand['kind'], number>> = {
  create: k.KIND_CREATE,
  createWithParents: k.KIND_CREATE_WITH_PARENTS,
  put: k.KIND_PUT,
  set: k.KIND_SET,
  delete: k.KIND_DELETE,
  deleteRecursive: k.KIND_DELETE_RECURSIVE,
  transaction: k.KIND_TRANSACTION,
  setQuota: k.KIND_SET_QUOTA,
  registerWrite: k.KIND_REGISTER_WRITE,
  registerGuess: k.KIND_REGISTER_GUESS,
  sessionOpen: k.KIND_SESSION_OPEN,
  sessionClose: k.KIND_SESSION_CLOSE,
};

function kindOf(command: Command): number {
  const hasVariants = command.kind === 'put' || command.kind === 'createWithParents';
  return hasVariants ? clientKindOf(command) : COMMAND_KINDS[command.kind].number;
}

function sizeHint(command: Command): number {
  const data = 'data' in command ? (command.data?.length ?? 0) : 0;
  return data + ('path' in command ? command.path.length : 0) + ('value' in command ? command.value.length : 0);
}

function writeWriteId(writeId: WriteId, writer: ByteWriter): void {
  if (!isValidWriteId(writeId)) throw new RangeError('the write id is invalid');
  writer.text(writeId.clientId);
  writer.varint(writeId.requestId);
  writer.varint(writeId.answeredThrough);
}

function writeClientBody(command: ClientCommand, writer: ByteWriter): void {
  switch (command.kind) {
    case 'create':
      writeMode(command, writer);
      writer.text(command.path);
      return writeTail(command.data, writer);
    case 'createWithParents':
    case 'put':
      writer.varint(checkedCount(command.requiredDepth ?? 0));
      if (command.kind !== 'put') writeMode(command, writer);
      else if (command.ttlMs !== undefined) writer.varint(checkedCount(command.ttlMs));
      writer.text(command.path);
      return writeTail(command.data, writer);
    case 'set':
      writer.int32(checkedVersion(command.expectedVersion));
      writer.text(command.path);
      return writeTail(command.data, writer);
    case 'delete':
    case 'deleteRecursive':
      writer.int32(checkedVersion(command.expectedVersion));
      return writer.text(command.path);
    case 'registerWrite':
    case 'registerGuess':
      return writer.raw(command.value);
    case 'transaction':
      writer.varint(command.compares.length);
      for (const compare of command.compares) writeCompare(compare, writer);
      writer.varint(command.then.length);
      for (const operation of command.then) writeOperation(operation, writer);
      writer.varint(command.else.length);
      for (const operation of command.else) writeOperation(operation, writer);
      return;
    case 'setQuota':
      writer.text(command.path);
      return writeQuota(command.quota, writer);
    case 'sessionOpen':
      if (command.secretHash.length !== SECRET_HASH_BYTES)
        throw new RangeError('the hash of a session secret must be 32 bytes long');
      writer.varint(checkedCount(command.timeoutMs));
      return writer.raw(command.secretHash);
    case 'sessionClose':
      return;
  }
}

/** Data that run to the end of the command. */
function writeTail(data: Uint8Array | null, writer: ByteWriter): void {
  writer.u8(data === null ? 0 : 1);
  if (data !== null) writer.raw(data);
}

function writeQuota(quota: Quota | null, writer: ByteWriter): void {
  if (quota === null) return writer.u8(0);
  const bounds = [quota.countSoft, quota.countHard, quota.bytesSoft, quota.bytesHard];
  writer.u8(bounds.reduce<number>((bits, bound, i) => (bound === undefined ? bits : bits | (1 << i)), k.QUOTA_PRESENT));
  for (const bound of bounds) if (bound !== undefined) writer.varint(checkedCount(bound));
}
