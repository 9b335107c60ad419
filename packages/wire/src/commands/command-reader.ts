import { isEncodedOpenAcl, skipAcl, skipAuthIds, skipText } from '../acl/acl-codec.ts';
import * as k from './command-layout.ts';
import type { Quota } from './commands.ts';
import { CompareReader } from './compare-reader.ts';
import { Cursor } from '../encoding/cursor.ts';
import { CALLER_BYTES_MAX, CLIENT_ID_CHARS_MAX, SECRET_HASH_BYTES, SEQUENCE_MAX } from '../limits.ts';
import { isRuleKind, readRuleCommand, type RuleCommand } from './cluster-commands.ts';
import { countCodePoints } from '../encoding/utf8.ts';

const QUOTA_BOUNDS = 4;

/**
 * The least bytes of an operation, and of what stands in the lists of reap and sessionsExpire: what
 * a count is held against.
 */
const OPERATION_BYTES_MIN = 2;
const NODE_REF_BYTES_MIN = 3;
const ZXID_BYTES_MIN = 2;

/**
 * Parses a command, or an operation of a transaction, without allocating. Its fields describe the
 * last one read, mostly as offsets into `bytes`. Fields that do not apply to that kind have their
 * defaults. `command-layout.ts` describes the layout.
 */
export class CommandReader {
  bytes: Uint8Array = new Uint8Array(0);
  /** For a guarded write, the kind of the command inside. */
  kind = 0;
  ordered = false;
  hasWriteId = false;
  /** The offset of the caller's name in the `as` prefix. Without that prefix, the length is -1. */
  callerStart = 0;
  callerLength = -1;
  /** Whether the command has the prefix of `quota-guard-prefix.ts`. */
  keepsQuotas = false;
  clientStart = 0;
  clientEnd = 0;
  /** The length of the client id in code points. */
  clientChars = 0;
  requestId = 0;
  answeredThrough = 0;
  /** Zero if the command has no session. */
  sessionEpoch = 0;
  sessionCounter = 0;
  isGuarded = false;
  /** The fields of the guard, if there is one. Pass the offset to `readAuthIds`. */
  attachment = 0;
  authIdsStart = 0;
  /** The range of the encoded ACL of a create or setAcl. The end is 0 if there is none. */
  aclStart = 0;
  aclEnd = 0;
  hasPath = false;
  pathStart = 0;
  pathEnd = 0;
  /** ZooKeeper's number for the create mode. */
  mode = k.MODE_PERSISTENT;
  sequential = false;
  ifAbsent = false;
  ttlMs = 0;
  /** For createWithParents and put: the number of leading path components that must exist. */
  requiredDepth = 0;
  expectedVersion = -1;
  dataStart = 0;
  /** -1 if the data is null. */
  dataLength = -1;
  /** The session timeout of a sessionOpen command. */
  timeoutMs = 0;
  hashStart = 0;
  /**
   * The number of list items: znodes of a reap, sessions to expire or checkpoint, or comparisons of
   * a transaction. The next field is the offset of the first item.
   */
  listCount = 0;
  listStart = 0;
  thenCount = 0;
  thenStart = 0;
  elseCount = 0;
  elseStart = 0;
  /** Whether a transaction has an advanceSequence step, and the operand of such a step. */
  advancesSequence = false;
  nextSequence = 0;
  /** For setQuota: the new quota, or null to remove it. */
  quota: Quota | null = null;
  /** The decoded command, if it is a {@link RuleCommand}. */
  rule: RuleCommand | undefined;
  readonly #in = new Cursor();
  #operation: CommandReader | undefined;
  #compare: CompareReader | undefined;

  /** Whether the command is encoded with a session. */
  get hasSession(): boolean {
    return this.sessionCounter !== 0;
  }

  /**
   * Parses the bytes from `first` to `end`. Returns false if they are malformed. Paths are not
   * validated.
   */
  read(bytes: Uint8Array, first: number, end: number): boolean {
    const isNamed = first < end && bytes[first] === k.KIND_AS;
    this.callerStart = first + 2;
    this.callerLength = isNamed ? (bytes[first + 1] ?? 0) : -1;
    let start = isNamed ? this.callerStart + this.callerLength : first;
    this.keepsQuotas = start < end && bytes[start] === k.KIND_KEEPS_QUOTAS;
    if (this.keepsQuotas) start += 1;
    if (start >= end || this.callerLength > CALLER_BYTES_MAX) return false;
    const tag = bytes[start]!;
    this.#begin(bytes, start + 1, end, tag & k.KIND_MASK);
    this.hasWriteId = (tag & k.HAS_WRITE_ID) !== 0;
    this.ordered = (tag & k.IS_ORDERED) !== 0;
    if (this.hasWriteId) this.#readWriteId();
    else if (this.ordered || isNamed) return false;
    if ((tag & k.HAS_SESSION) !== 0) this.#readSession();
    if (this.kind === k.KIND_GUARDED) this.#readGuard();
    this.#readBody();
    return this.#in.done && (this.isGuarded ? isGuardable(this) : this.aclEnd === 0);
  }

  /**
   * Parses the transaction operation at `start`. Returns the offset after it, or -1 if it is
   * malformed.
   */
  readOperation(bytes: Uint8Array, start: number, end: number): number {
    if (start >= end) return -1;
    this.#begin(bytes, start + 1, end, bytes[start]!);
    this.hasWriteId = this.ordered = false;
    this.#readOperationBody();
    if (this.#in.failed || countCodePoints(bytes, this.pathStart, this.pathEnd) < 0) return -1;
    return this.#in.at;
  }

  #begin(bytes: Uint8Array, start: number, end: number, kind: number): void {
    this.#in.reset(bytes, start, end);
    this.bytes = bytes;
    this.kind = kind;
    this.hasPath = this.sequential = this.ifAbsent = this.isGuarded = this.advancesSequence = false;
    this.mode = this.ttlMs = this.aclEnd = 0;
    this.expectedVersion = this.dataLength = -1;
    this.sessionEpoch = this.sessionCounter = 0;
  }

  #readGuard(): void {
    this.isGuarded = true;
    this.attachment = this.#in.uint32();
    this.authIdsStart = this.#in.at;
    skipAuthIds(this.#in);
    this.kind = this.#in.u8();
  }

  #readBody(): void {
    switch (this.kind) {
      case k.KIND_CREATE:
        this.#readMode();
        this.#readPath();
        return this.#readData();
      case k.KIND_SET:
        this.expectedVersion = this.#in.int32();
        this.#readPath();
        return this.#readData();
      case k.KIND_DELETE:
      case k.KIND_DELETE_RECURSIVE:
        this.expectedVersion = this.#in.int32();
        return this.#readPath();
      case k.KIND_REGISTER_WRITE:
      case k.KIND_REGISTER_GUESS:
        this.dataLength = this.#in.end - this.#in.at;
        this.dataStart = this.#in.skip(this.dataLength);
        return;
      default:
        return this.#readRareBody();
    }
  }

  #readRareBody(): void {
    const cursor = this.#in;
    switch (this.kind) {
      case k.KIND_CREATE_WITH_PARENTS:
      case k.KIND_CREATE_WITH_CONTAINERS:
      case k.KIND_PUT:
      case k.KIND_PUT_WITH_TTL:
        this.requiredDepth = cursor.varint();
        if (this.kind === k.KIND_PUT_WITH_TTL) {
          this.mode = k.MODE_TTL;
          this.ttlMs = cursor.varint();
        } else if (this.kind !== k.KIND_PUT) this.#readMode();
        this.#readPath();
        return this.#readData();
      case k.KIND_TRANSACTION:
        return this.#readTransaction();
      case k.KIND_SET_QUOTA:
        return this.#readQuota();
      case k.KIND_REAP:
        return this.#readList(NODE_REF_BYTES_MIN, skipNodeRef);
      case k.KIND_SESSIONS_EXPIRE:
        return this.#readList(ZXID_BYTES_MIN, skipZxid);
      case k.KIND_SESSIONS_CHECKPOINT:
        return this.#readList(ZXID_BYTES_MIN + 1, skipCheckpoint);
      case k.KIND_SESSION_OPEN:
        this.timeoutMs = cursor.varint();
        this.hashStart = cursor.skip(SECRET_HASH_BYTES);
        return;
      case k.KIND_SET_ACL:
        this.expectedVersion = cursor.int32();
        this.#readPath();
        return this.#readAcl();
      case k.KIND_SESSION_ATTACH:
      case k.KIND_SESSION_CLOSE:
        if (!this.hasSession) cursor.fail();
        return;
      default:
        if (isRuleKind(this.kind) && !this.hasWriteId && !this.hasSession)
          this.rule = readRuleCommand(this.kind, cursor);
        else cursor.fail();
    }
  }

  #readList(itemBytesMin: number, skipItem: (cursor: Cursor) => void): void {
    const cursor = this.#in;
    this.listCount = cursor.count(itemBytesMin);
    this.listStart = cursor.at;
    for (let i = 0; i < this.listCount && !cursor.failed; i++) skipItem(cursor);
  }

  #readOperationBody(): void {
    switch (this.kind) {
      case k.KIND_CREATE:
        this.#readMode();
        this.#readPath();
        return this.#readSizedData();
      case k.KIND_SET:
        this.expectedVersion = this.#in.int32();
        this.#readPath();
        return this.#readSizedData();
      case k.KIND_DELETE:
      case k.KIND_DELETE_RECURSIVE:
      case k.KIND_CHECK:
        this.expectedVersion = this.#in.int32();
        return this.#readPath();
      case k.KIND_ADVANCE_SEQUENCE:
        this.nextSequence = this.#in.varint();
        if (this.nextSequence > SEQUENCE_MAX) this.#in.fail();
        return this.#readPath();
      case k.KIND_CHECK_ABSENT:
      case k.KIND_GET:
      case k.KIND_EXISTS:
        return this.#readPath();
      default:
        this.#in.fail();
    }
  }

  #readTransaction(): void {
    const cursor = this.#in;
    const compare = (this.#compare ??= new CompareReader());
    this.listCount = cursor.count(OPERATION_BYTES_MIN);
    this.listStart = cursor.at;
    for (let i = 0; i < this.listCount && !cursor.failed; i++) {
      this.#proceed(compare.read(cursor.bytes, cursor.at, cursor.end));
    }
    this.thenCount = cursor.count(OPERATION_BYTES_MIN);
    this.thenStart = cursor.at;
    this.#skipOperations(this.thenCount);
    this.elseCount = cursor.count(OPERATION_BYTES_MIN);
    this.elseStart = cursor.at;
    this.#skipOperations(this.elseCount);
  }

  #skipOperations(count: number): void {
    const cursor = this.#in;
    const operation = (this.#operation ??= new CommandReader());
    for (let i = 0; i < count && !cursor.failed; i++) {
      this.#proceed(operation.readOperation(cursor.bytes, cursor.at, cursor.end));
      if (this.isGuarded ? !isGuardableOperation(operation) : operation.aclEnd !== 0) cursor.fail();
      this.advancesSequence ||= operation.kind === k.KIND_ADVANCE_SEQUENCE;
    }
  }

  #proceed(next: number): void {
    if (next < 0) this.#in.fail();
    else this.#in.at = next;
  }

  #readQuota(): void {
    const cursor = this.#in;
    this.#readPath();
    if (!cursor.failed && countCodePoints(cursor.bytes, this.pathStart, this.pathEnd) < 0) cursor.fail();
    const flags = cursor.u8();
    this.quota = null;
    if (flags === 0) return;
    if ((flags ^ k.QUOTA_PRESENT) >= 1 << QUOTA_BOUNDS) cursor.fail();
    const bound = (bit: number): number | undefined => ((flags & (1 << bit)) === 0 ? undefined : cursor.varint());
    this.quota = { countSoft: bound(0), countHard: bound(1), bytesSoft: bound(2), bytesHard: bound(3) };
  }

  #readWriteId(): void {
    const cursor = this.#in;
    const length = cursor.varint();
    this.clientStart = cursor.skip(length);
    this.clientEnd = cursor.at;
    this.requestId = cursor.varint();
    this.answeredThrough = cursor.varint();
    this.clientChars = cursor.failed ? 0 : countCodePoints(this.bytes, this.clientStart, this.clientEnd);
    if (this.requestId < 1 || this.clientChars < 1 || this.clientChars > CLIENT_ID_CHARS_MAX) cursor.fail();
  }

  #readSession(): void {
    this.sessionEpoch = this.#in.uint32();
    this.sessionCounter = this.#in.uint32();
    if (this.sessionEpoch === 0 || this.sessionCounter === 0) this.#in.fail();
  }

  #readMode(): void {
    const byte = this.#in.u8();
    this.mode = byte & k.MODE_MASK;
    this.ifAbsent = (byte & k.MODE_IF_ABSENT) !== 0;
    if (byte > (k.MODE_MASK | k.MODE_IF_ABSENT | k.MODE_HAS_ACL) || this.mode > k.MODE_TTL_SEQUENTIAL) this.#in.fail();
    this.sequential = k.isSequentialMode(this.mode);
    if (this.mode >= k.MODE_TTL) this.ttlMs = this.#in.varint();
    if ((byte & k.MODE_HAS_ACL) === 0) return;
    this.#readAcl();
    // A command has only one encoding, and that of a create omits the open ACL.
    if (isEncodedOpenAcl(this.bytes, this.aclStart, this.aclEnd)) this.#in.fail();
  }

  #readAcl(): void {
    this.aclStart = this.#in.at;
    skipAcl(this.#in);
    this.aclEnd = this.#in.at;
  }

  #readPath(): void {
    this.hasPath = true;
    this.pathStart = this.#in.skip(this.#in.varint());
    this.pathEnd = this.#in.at;
  }

  #readData(): void {
    const cursor = this.#in;
    const present = cursor.flag();
    this.dataStart = cursor.at;
    if (!present) return;
    this.dataLength = cursor.end - cursor.at;
    cursor.skip(this.dataLength);
  }

  #readSizedData(): void {
    this.dataLength = this.#in.varint() - 1;
    this.dataStart = this.#in.skip(Math.max(0, this.dataLength));
  }
}

/** A guard may wrap only what ZooKeeper has: no ACL rule exists for the other commands. */
function isGuardable(command: CommandReader): boolean {
  const { kind } = command;
  if (!command.hasSession) return false;
  if (kind === k.KIND_TRANSACTION) return command.listCount === 0 && command.elseCount === 0;
  return kind === k.KIND_SET_ACL || isGuardableOperation(command);
}

function isGuardableOperation({ kind, ifAbsent }: CommandReader): boolean {
  return kind === k.KIND_CREATE ? !ifAbsent : kind === k.KIND_SET || kind === k.KIND_DELETE || kind === k.KIND_CHECK;
}

function skipNodeRef(cursor: Cursor): void {
  skipText(cursor);
  skipZxid(cursor);
}

function skipCheckpoint(cursor: Cursor): void {
  skipZxid(cursor);
  cursor.uint32();
}

function skipZxid(cursor: Cursor): void {
  cursor.uint32();
  cursor.uint32();
}
