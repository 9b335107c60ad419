import { Cursor } from '../encoding/cursor.ts';
import { countCodePoints, readUtf8 } from '../encoding/utf8.ts';
import * as k from './operation-layout.ts';

const QUERY_BYTES_MIN = 2;

/**
 * Iterates over the operations in one message of a session stream without allocating. Its fields
 * describe the current operation, as numbers and offsets into `bytes`. Fields that do not apply to
 * the operation's class keep their previous values.
 *
 * ```ts
 * reader.reset(message.operations);
 * while (reader.next()) serve(reader);
 * if (reader.failed) close('MARSHALLING_ERROR');
 * ```
 */
export class OperationReader {
  bytes: Uint8Array = new Uint8Array(0);
  /** True after a malformed operation. Nothing after it can be read. */
  failed = false;
  operationClass = k.CLASS_WRITE;
  /** For a write: the command is in `bytes` from `bodyStart` to `bodyEnd`. */
  bodyStart = 0;
  bodyEnd = 0;
  /** For a read: whether it must be linearizable. */
  linearizable = true;
  atLeastEpoch = 0;
  atLeastCounter = 0;
  /** The kind of query. For a multi-read it is QUERY_MULTI until the first call to `nextQuery`. */
  query = k.QUERY_GET;
  /** The number of queries of a multi-read that `nextQuery` has not reached yet. */
  queriesLeft = 0;
  /** For a query or a watch: the offset of its path. */
  pathStart = 0;
  pathEnd = 0;
  pageSize = 0;
  startAfterStart = 0;
  startAfterEnd = 0;
  /** For a children query or a watch: WITH_STAT and the other flags. */
  flags = 0;
  watchId = 0;
  scope = k.SCOPE_NODE;
  types = k.TYPES_ALL;
  /** For a watch with the flag HAS_FROM: the epoch of the zxid to start after. */
  fromEpoch = 0;
  fromCounter = 0;
  progressIntervalMs = 0;
  #at = 0;
  #queriesAt = 0;
  readonly #in = new Cursor();

  /** Starts reading the operations of a new message. */
  reset(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.#at = 0;
    this.failed = false;
  }

  /**
   * Advances to the next operation. Returns false at the end, or if the operation is malformed
   * (`failed`).
   */
  next(): boolean {
    if (this.failed || this.#at >= this.bytes.length) return false;
    const cursor = this.#in;
    cursor.reset(this.bytes, this.#at, this.bytes.length);
    const length = cursor.varint();
    const start = cursor.skip(length);
    this.#at = cursor.at;
    this.failed = cursor.failed || length === 0;
    if (this.failed) return false;
    cursor.reset(this.bytes, start, this.#at);
    this.operationClass = cursor.u8();
    this.#readBody();
    this.failed = !cursor.done;
    return !this.failed;
  }

  /** The path of the query or the watch. */
  get path(): string {
    return readUtf8(this.bytes, this.pathStart, this.pathEnd);
  }

  /** For a children query: only names after this one are returned. */
  get startAfter(): string {
    return readUtf8(this.bytes, this.startAfterStart, this.startAfterEnd);
  }

  /** Advances to the next query of a multi-read. Returns false after the last. */
  nextQuery(): boolean {
    if (this.queriesLeft === 0) return false;
    this.queriesLeft--;
    const cursor = this.#in;
    cursor.reset(this.bytes, this.#queriesAt, this.bodyEnd);
    this.#readSingleQuery(cursor.u8());
    this.#queriesAt = cursor.at;
    return true;
  }

  #readBody(): void {
    const cursor = this.#in;
    this.bodyStart = cursor.at;
    this.bodyEnd = cursor.end;
    switch (this.operationClass) {
      case k.CLASS_WRITE:
        cursor.skip(cursor.end - cursor.at);
        return;
      case k.CLASS_READ:
        return this.#readRead();
      case k.CLASS_WATCH:
        return this.#readWatch();
      case k.CLASS_CANCEL_WATCH:
      case k.CLASS_PROGRESS:
      case k.CLASS_AWAIT_TURN:
        this.watchId = cursor.uint32();
        return;
      case k.CLASS_SYNC:
        return;
      default:
        cursor.fail();
    }
  }

  #readRead(): void {
    const cursor = this.#in;
    const consistency = cursor.u8();
    if (consistency !== k.CONSISTENCY_LINEARIZABLE && consistency !== k.CONSISTENCY_LOCAL) cursor.fail();
    this.linearizable = consistency === k.CONSISTENCY_LINEARIZABLE;
    this.atLeastEpoch = cursor.uint32();
    this.atLeastCounter = cursor.uint32();
    this.queriesLeft = 0;
    const kind = cursor.u8();
    if (kind === k.QUERY_MULTI) this.#checkQueries();
    else if (kind !== k.QUERY_REGISTER) this.#readSingleQuery(kind);
    this.query = kind;
  }

  /** All queries of a multi-read are checked before the first is answered. */
  #checkQueries(): void {
    const cursor = this.#in;
    const count = cursor.count(QUERY_BYTES_MIN);
    this.#queriesAt = cursor.at;
    for (let i = 0; i < count && !cursor.failed; i++) this.#readSingleQuery(cursor.u8());
    this.queriesLeft = cursor.failed ? 0 : count;
  }

  #readSingleQuery(kind: number): void {
    const cursor = this.#in;
    this.query = kind;
    if (kind < k.QUERY_GET || kind > k.QUERY_QUOTA) cursor.fail();
    this.#readPath();
    if (kind !== k.QUERY_CHILDREN) return;
    this.pageSize = cursor.varint();
    this.flags = cursor.u8();
    if (this.flags > (k.WITH_STAT | k.WITH_DATA)) cursor.fail();
    this.startAfterStart = cursor.skip(cursor.varint());
    this.startAfterEnd = cursor.at;
    this.#checkText(this.startAfterStart);
  }

  #readWatch(): void {
    const cursor = this.#in;
    this.watchId = cursor.uint32();
    this.scope = cursor.u8();
    this.types = cursor.u8();
    this.flags = cursor.u8();
    this.progressIntervalMs = cursor.varint();
    const isKnown = this.scope >= k.SCOPE_NODE && this.scope <= k.SCOPE_SUBTREE && this.flags < k.HAS_FROM << 1;
    if (!isKnown || this.watchId === 0 || this.types === 0 || this.types > k.TYPES_ALL) cursor.fail();
    if ((this.flags & k.HAS_FROM) !== 0) {
      this.fromEpoch = cursor.uint32();
      this.fromCounter = cursor.uint32();
    }
    this.#readPath();
  }

  #readPath(): void {
    this.pathStart = this.#in.skip(this.#in.varint());
    this.pathEnd = this.#in.at;
    this.#checkText(this.pathStart);
  }

  #checkText(start: number): void {
    const cursor = this.#in;
    if (!cursor.failed && countCodePoints(cursor.bytes, start, cursor.at) < 0) cursor.fail();
  }
}
