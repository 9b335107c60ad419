import { ByteWriter } from './byte-writer.js';
import * as k from './command-reader.js';
import type { ClientCommand, Command, Quota, WriteId } from './commands.js';
import { CLIENT_ID_CHARS_MAX, SECRET_HASH_BYTES } from './limits.js';
import * as r from './rule-commands.js';
import type { SessionId } from './stat.js';
import {
  checkedCount,
  checkedVersion,
  checkedZxid,
  writeCompare,
  writeMode,
  writeOperation,
} from './transaction-codec.js';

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
 * Encodes one write as it is stored in a block. `command-reader.ts` describes the layout. Paths,
 * data sizes and similar limits are not checked here: the state machine checks them in `apply`.
 *
 * @throws RangeError for a value that the layout cannot represent: an invalid write id, a version
 *   that is not an int32, an invalid zxid or session id, or a TTL without a TTL mode.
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
  if (r.isRuleKind(KINDS[command.kind]) && (tags.writeId ?? tags.session) !== undefined)
    throw new RangeError('this kind of command must not have a write id or a session');
  writeHead(command, tags, writer);
  switch (command.kind) {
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
    case 'raiseLevel':
    case 'setLimits':
    case 'planLevel':
    case 'nameHistory':
      return r.writeRuleCommand(command, writer);
    default:
      return writeClientBody(command, writer);
  }
}

/** Like `writeCommand`, but lets a bundler omit the encoders that only servers need. */
export function writeClientCommand(command: ClientCommand, tags: CommandTags, writer: ByteWriter): void {
  writeHead(command, tags, writer);
  writeClientBody(command, writer);
}

function writeHead(command: Command, tags: CommandTags, writer: ByteWriter): void {
  const { writeId, session, ordered = false } = tags;
  if (ordered && writeId === undefined) throw new RangeError('an ordered write needs a write id');
  if (session === undefined && command.kind === 'sessionClose')
    throw new RangeError('sessionClose needs the session to close');
  const flags =
    (writeId === undefined ? 0 : k.HAS_WRITE_ID) |
    (session === undefined ? 0 : k.HAS_SESSION) |
    (ordered ? k.IS_ORDERED : 0);
  writer.u8(KINDS[command.kind] | flags);
  if (writeId !== undefined) writeWriteId(writeId, writer);
  if (session !== undefined) {
    if (session.epoch === 0 || session.counter === 0)
      throw new RangeError('the epoch and counter of a session id must be above zero');
    writer.zxid(checkedZxid(session));
  }
}

const KINDS: Readonly<Record<Command['kind'], number>> = {
  create: k.KIND_CREATE,
  set: k.KIND_SET,
  delete: k.KIND_DELETE,
  deleteRecursive: k.KIND_DELETE_RECURSIVE,
  transaction: k.KIND_TRANSACTION,
  setQuota: k.KIND_SET_QUOTA,
  reap: k.KIND_REAP,
  registerWrite: k.KIND_REGISTER_WRITE,
  registerGuess: k.KIND_REGISTER_GUESS,
  sessionOpen: k.KIND_SESSION_OPEN,
  sessionClose: k.KIND_SESSION_CLOSE,
  sessionsExpire: k.KIND_SESSIONS_EXPIRE,
  raiseLevel: r.KIND_RAISE_LEVEL,
  setLimits: r.KIND_SET_LIMITS,
  planLevel: r.KIND_PLAN_LEVEL,
  nameHistory: r.KIND_NAME_HISTORY,
};

function sizeHint(command: Command): number {
  const data = command.kind === 'create' || command.kind === 'set' ? (command.data?.length ?? 0) : 0;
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
