import {
  Cursor,
  LEVEL_OF_RESERVES,
  MAY_USE_RESERVE,
  readUtf8,
  reserveOf,
  MODE_CONTAINER,
  MODE_TTL,
  SESSION_TIMEOUT_MS_MAX,
  type CommandReader,
  type Result,
} from '@zkl/wire';
import type { ColumnStore } from '../store/column-store.ts';
import { joinWords } from '../store/node-fields.ts';
import { ORIGIN_UNKNOWN } from '../store/znode-lifetimes.ts';
import { secretWord } from '../store/session-table.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import type { Rules } from './cluster-rules.ts';
import { errorAt, zxidOf, type TreeWriter } from './tree-writer.ts';
import type { Moment } from '../store/write-stamps.ts';

/** Is called during a `reap`, just before it removes a container of unknown origin with a value. */
export type BeforeValueReaped = (path: string) => void;

/**
 * Applies the commands that open, close and expire sessions, and that reap containers and TTL
 * znodes.
 */
export class SessionApplier {
  readonly #store: ColumnStore;
  readonly #rules: Rules;
  readonly #writer: TreeWriter;
  readonly #beforeValueReaped: BeforeValueReaped;
  readonly #cursor = new Cursor();

  constructor(store: ColumnStore, rules: Rules, writer: TreeWriter, beforeValueReaped: BeforeValueReaped) {
    this.#beforeValueReaped = beforeValueReaped;
    this.#store = store;
    this.#rules = rules;
    this.#writer = writer;
  }

  open(reader: CommandReader, moment: Moment): Result {
    const { bytes, hashStart } = reader;
    const { sessionsMax } = this.#rules.limits;
    const mayUseReserve = reader.timeoutMs > MAY_USE_RESERVE && this.#rules.current.level >= LEVEL_OF_RESERVES;
    const timeoutMs = reader.timeoutMs - (mayUseReserve ? MAY_USE_RESERVE : 0);
    const { sessions } = this.#store.extras;
    if (timeoutMs < 1 || timeoutMs > SESSION_TIMEOUT_MS_MAX) return errorAt(moment, 'BAD_ARGUMENTS');
    const max = sessionsMax + (mayUseReserve ? reserveOf(sessionsMax) : 0);
    if (sessions.count >= max) return errorAt(moment, 'TOO_MANY_SESSIONS');
    const { epoch, counter } = moment;
    sessions.add(epoch, counter, (i) => (i === 0 ? timeoutMs : secretWord(bytes, hashStart, i - 1)));
    const zxid = zxidOf(moment);
    return { kind: 'sessionOpened', zxid, session: zxid, timeoutMs };
  }

  /** Closes a session and deletes its ephemeral znodes. The caller has checked that it is open. */
  close(reader: CommandReader, moment: Moment): Result {
    const session = this.#store.extras.sessions.find(reader.sessionEpoch, reader.sessionCounter);
    return { kind: 'sessionClosed', zxid: zxidOf(moment), deleted: this.#end(session, moment) };
  }

  /** Increments a session's attachment number. The caller has checked that the session is open. */
  attach(reader: CommandReader, moment: Moment): Result {
    const { sessions } = this.#store.extras;
    const attachment = sessions.attach(sessions.find(reader.sessionEpoch, reader.sessionCounter));
    return { kind: 'sessionAttached', zxid: zxidOf(moment), attachment };
  }

  expire(reader: CommandReader, moment: Moment): Result {
    const { sessions } = this.#store.extras;
    const cursor = this.#cursor;
    cursor.reset(reader.bytes, reader.listStart, reader.bytes.length);
    let count = 0;
    for (let i = 0; i < reader.listCount; i++) {
      const epoch = cursor.uint32();
      const session = sessions.find(epoch, cursor.uint32());
      if (session === NO_SLOT) continue;
      this.#end(session, moment);
      count++;
    }
    return { kind: 'sessionsExpired', zxid: zxidOf(moment), count };
  }

  checkpoint(reader: CommandReader, moment: Moment): Result {
    const { sessions } = this.#store.extras;
    const cursor = this.#cursor;
    cursor.reset(reader.bytes, reader.listStart, reader.bytes.length);
    for (let i = 0; i < reader.listCount; i++) {
      const epoch = cursor.uint32();
      const session = sessions.find(epoch, cursor.uint32());
      const idleMs = cursor.uint32();
      if (session !== NO_SLOT) sessions.checkpoint(session, idleMs);
    }
    return { kind: 'rulesSet', zxid: zxidOf(moment) };
  }

  /**
   * Removes a session and its ephemeral znodes. They are deleted in order of creation, so that the
   * order is the same on every server, even after a restore.
   */
  #end(session: number, moment: Moment): number {
    const { extras } = this.#store;
    const nodes = this.#store.inOrderOfCreation(extras.ephemerals(session));
    for (const node of nodes) this.#writer.removeNode(node, moment);
    extras.sessions.remove(session);
    return nodes.length;
  }

  reap(reader: CommandReader, moment: Moment): Result {
    const cursor = this.#cursor;
    const nowMs = joinWords(moment.timeLow, moment.timeHigh);
    cursor.reset(reader.bytes, reader.listStart, reader.bytes.length);
    let count = 0;
    for (let i = 0; i < reader.listCount; i++) {
      const start = cursor.skip(cursor.varint());
      const end = cursor.at;
      const node = this.#writer.find(cursor.bytes, start, end);
      const epoch = cursor.uint32();
      const counter = cursor.uint32();
      if (node === undefined || node === NO_SLOT || !this.#store.wasCreatedBy(node, epoch, counter)) continue;
      if (!this.#isExpired(node, nowMs)) continue;
      if (this.#store.extras.originOf(node) === ORIGIN_UNKNOWN && this.#store.dataLength(node) > 0)
        this.#beforeValueReaped(readUtf8(cursor.bytes, start, end));
      this.#writer.removeNode(node, moment);
      count++;
    }
    return { kind: 'reaped', zxid: zxidOf(moment), count };
  }

  #isExpired(node: number, nowMs: number): boolean {
    const { extras } = this.#store;
    const mode = extras.mode(node);
    return (mode === MODE_CONTAINER && extras.isEmptied(node)) || (mode === MODE_TTL && extras.isExpired(node, nowMs));
  }
}
