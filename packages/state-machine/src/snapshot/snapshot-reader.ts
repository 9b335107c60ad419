import {
  ACL_BYTES_MAX,
  ByteReader,
  CALLER_BYTES_MAX,
  CLIENT_ID_CHARS_MAX,
  countCodePoints,
  decodeAcl,
  decodeResult,
  HISTORY_ID_BYTES,
  isOpenAcl,
  LEVEL_MAX,
  LEVEL_OF_CALLERS,
  LEVEL_OF_CHECKPOINTS,
  LEVEL_OF_ZOOKEEPER,
  LEVEL_PLANS,
  VALUE_BYTES_LIMIT_MAX,
  type ClusterLimits,
} from '@zkl/wire';
import * as c from '../exactly-once/client-table.ts';
import { ColumnStore } from '../store/column-store.ts';
import { FrameReader } from './frame-reader.ts';
import type { StateLimits } from '../limits.ts';
import { NodeRestorer } from './node-restorer.ts';
import {
  CLIENT_WORDS,
  FORMAT_LEVEL_0,
  FORMAT_VERSION,
  HEADER_BYTES,
  LIMITS_IN_ORDER,
  MAGIC,
  OtherLimitsError,
  RECORD_ACL,
  RECORD_ATTACHED_SESSION,
  RECORD_CLIENT,
  RECORD_END,
  RECORD_NODE,
  RECORD_NODE_ACL,
  RECORD_OWNED_CLIENT,
  RECORD_SESSION,
  RECORD_SESSION_IDLE,
  RECORD_SPECIAL_NODE,
  RULES_BYTES,
  RULES_NAMED,
  RULES_PLAN,
  RULES_RESTORED,
  SnapshotDamagedError,
} from './snapshot-format.ts';
import { arePossible, pick, type ClusterRules } from '../writes/cluster-rules.ts';
import type { DigestLanes } from '../store/hash.ts';
import { SESSION_WORDS } from '../store/session-table.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import { State } from '../state.ts';
import { StoredAcl } from '../store/acl-table.ts';

/**
 * The state's hash and the record counts that the snapshot's header declares, to be verified at the
 * end.
 */
interface Declared {
  readonly digest: DigestLanes;
  readonly nodes: number;
  readonly clients: number;
  readonly sessions: number;
}

/**
 * Builds a state from a snapshot's chunks. It verifies every chunk, every record and the hash of
 * the final state.
 */
export class SnapshotReader {
  readonly #state: State;
  readonly #frames = new FrameReader();
  readonly #nodes: NodeRestorer;
  readonly #acls: AclRestorer;
  #pending = new Uint8Array(1 << 16);
  #pendingLength = 0;
  #declared: Declared | undefined;
  #isEnded = false;

  constructor(limits: StateLimits, seed: number) {
    this.#state = new State(limits, seed, new ColumnStore(seed));
    this.#nodes = new NodeRestorer(this.#state.store);
    this.#acls = new AclRestorer(this.#state);
  }

  push(chunk: Uint8Array): void {
    this.#frames.push(chunk, (body) => this.#onBody(body));
  }

  /**
   * Returns the restored state. Throws if the snapshot is incomplete or the state's hash differs
   * from the recorded one.
   */
  finish(): State {
    const declared = this.#declared;
    if (!this.#isEnded || declared === undefined || !this.#frames.isEmpty)
      throw new SnapshotDamagedError('the snapshot is truncated');
    this.#nodes.finish();
    this.#acls.finish();
    const state = this.#state;
    state.exactlyOnce.clients.restoreOrder();
    const isWhole =
      state.store.count === declared.nodes &&
      state.exactlyOnce.clients.count === declared.clients &&
      state.store.extras.sessions.count === declared.sessions;
    if (!isWhole) throw new SnapshotDamagedError('snapshot records are missing');
    const { a, b } = state.digest();
    if (a !== declared.digest.a || b !== declared.digest.b)
      throw new SnapshotDamagedError("the restored state does not match the snapshot's digest");
    return state;
  }

  #onBody(body: Uint8Array): void {
    this.#append(body);
    const reader = new ByteReader(this.#pending, 0, this.#pendingLength);
    let consumed = 0;
    while (this.#readRecord(reader)) consumed = reader.at;
    this.#pending.copyWithin(0, consumed, this.#pendingLength);
    this.#pendingLength -= consumed;
    if (this.#isEnded && this.#pendingLength > 0)
      throw new SnapshotDamagedError('the snapshot has data after its end record');
  }

  #append(body: Uint8Array): void {
    const needed = this.#pendingLength + body.length;
    if (needed > this.#pending.length) {
      const larger = new Uint8Array(Math.max(needed, this.#pending.length * 2));
      larger.set(this.#pending.subarray(0, this.#pendingLength));
      this.#pending = larger;
    }
    this.#pending.set(body, this.#pendingLength);
    this.#pendingLength = needed;
  }

  /** Reads one record. Returns false if the record is incomplete, or if none is left. */
  #readRecord(reader: ByteReader): boolean {
    if (this.#isEnded) return false;
    if (this.#declared === undefined) return this.#readHeader(reader);
    if (reader.at >= reader.end) return false;
    switch (reader.u8()) {
      case RECORD_NODE:
        return this.#nodes.read(reader, false);
      case RECORD_SPECIAL_NODE:
        return this.#nodes.read(reader, true);
      case RECORD_SESSION:
        return this.#readSession(reader, false);
      case RECORD_ATTACHED_SESSION:
        return this.#readSession(reader, true);
      case RECORD_SESSION_IDLE:
        return this.#readSessionIdle(reader);
      case RECORD_ACL:
        return this.#acls.readAcl(reader);
      case RECORD_NODE_ACL:
        return this.#acls.readAssignment(reader);
      case RECORD_CLIENT:
        return this.#readClient(reader) !== NO_SLOT;
      case RECORD_OWNED_CLIENT:
        return this.#readOwnedClient(reader);
      case RECORD_END:
        this.#isEnded = true;
        return true;
      default:
        throw new SnapshotDamagedError('a snapshot record has an unknown kind');
    }
  }

  #readHeader(reader: ByteReader): boolean {
    if (reader.end - reader.at < HEADER_BYTES) return false;
    const state = this.#state;
    if (reader.u32() !== MAGIC) throw new SnapshotDamagedError('the data is not a zkl snapshot');
    const version = reader.u32();
    if (version !== FORMAT_LEVEL_0 && version !== FORMAT_VERSION)
      throw new SnapshotDamagedError(
        `the snapshot has format ${version}, but this release reads formats ${FORMAT_LEVEL_0} and ${FORMAT_VERSION}`,
      );
    const hasRules = version !== FORMAT_LEVEL_0;
    if (hasRules && reader.end - reader.at < HEADER_BYTES - 8 + RULES_BYTES) return false;
    const made = readLimits(reader);
    // Limits that the cluster has set override this server's options, so they need not match.
    const own = hasRules ? { ...state.rules.limits, ...pick(made) } : state.rules.limits;
    if (LIMITS_IN_ORDER.some((key) => made[key] !== own[key])) throw new OtherLimitsError(made, own);
    state.epoch = reader.u32();
    state.counter = reader.u32();
    state.timeMs = reader.u53();
    state.exactlyOnce.blockMs = reader.u53();
    state.exactlyOnce.steadyMs = reader.u53();
    state.register.guesses = reader.u53();
    state.register.hits = reader.u53();
    const digest = { a: reader.u32() | 0, b: reader.u32() | 0 };
    // A stored value may exceed the current limit, because the limit can be lowered.
    this.#nodes.begin(reader.u32(), hasRules ? VALUE_BYTES_LIMIT_MAX : made.valueBytesMax);
    this.#declared = { digest, nodes: reader.u32(), clients: reader.u32(), sessions: reader.u32() };
    if (hasRules) state.rules.set(readRules(reader, made));
    if (reader.failed) throw new SnapshotDamagedError('the snapshot header is malformed');
    return true;
  }

  #readSession(reader: ByteReader, isAttached: boolean): boolean {
    const epoch = reader.u32();
    const counter = reader.u32();
    const words = Array.from({ length: SESSION_WORDS }, () => reader.i32());
    const attachment = isAttached ? reader.u32() : 0;
    if (reader.failed) return false;
    const { sessions } = this.#state.store.extras;
    const isNew = epoch > 0 && counter > 0 && sessions.find(epoch, counter) === NO_SLOT;
    const isTooEarly = isAttached && this.#state.rules.current.level < LEVEL_OF_ZOOKEEPER;
    if (!isNew || isTooEarly || words[0]! < 1)
      throw new SnapshotDamagedError('a session in the snapshot is duplicated or invalid');
    sessions.add(epoch, counter, (i) => words[i]!, attachment);
    return true;
  }

  #readSessionIdle(reader: ByteReader): boolean {
    const [epoch, counter, idleMs] = [reader.u32(), reader.u32(), reader.u32()];
    if (reader.failed) return false;
    const { sessions } = this.#state.store.extras;
    const slot = sessions.find(epoch, counter);
    if (slot === NO_SLOT || this.#state.rules.current.level < LEVEL_OF_CHECKPOINTS)
      throw new SnapshotDamagedError('a session checkpoint in the snapshot is invalid');
    sessions.checkpoint(slot, idleMs);
    return true;
  }

  #readOwnedClient(reader: ByteReader): boolean {
    const length = reader.u8();
    const start = reader.skip(length);
    if (reader.failed) return false;
    if (length === 0 || length > CALLER_BYTES_MAX || this.#state.rules.current.level < LEVEL_OF_CALLERS) {
      throw new SnapshotDamagedError('a client in the snapshot has an invalid caller name');
    }
    const client = this.#readClient(reader);
    if (client !== NO_SLOT) this.#state.exactlyOnce.clients.setOwner(client, reader.bytes, start, length);
    return client !== NO_SLOT;
  }

  /**
   * Reads a client record, and returns the client's slot, or NO_SLOT if the record is incomplete.
   */
  #readClient(reader: ByteReader): number {
    const idLength = reader.u32();
    const kept = reader.u32();
    const words = Array.from({ length: CLIENT_WORDS }, () => reader.u32());
    if (reader.failed) return NO_SLOT;
    // Check the sizes first, because an incomplete record is buffered in memory until its end
    // arrives.
    const isPossible = idLength <= 4 * CLIENT_ID_CHARS_MAX && kept <= this.#state.rules.limits.repliesPerClientMax;
    if (!isPossible)
      throw new SnapshotDamagedError('a client in the snapshot has an invalid id or too many stored replies');
    const idStart = reader.skip(idLength);
    const repliesStart = reader.at;
    // Skip over the replies first, to change nothing unless the whole record has arrived.
    for (let i = 0; i < kept && !reader.failed; i++) {
      reader.u53();
      reader.skip(reader.u32());
    }
    if (reader.failed) return NO_SLOT;
    const replies = new ByteReader(reader.bytes, repliesStart, reader.at);
    const { exactlyOnce } = this.#state;
    const { clients } = exactlyOnce;
    const isId = countCodePoints(reader.bytes, idStart, idStart + idLength) > 0;
    const isNew = isId && clients.find(reader.bytes, idStart, idStart + idLength) < 0;
    if (!isNew) throw new SnapshotDamagedError('a client in the snapshot is duplicated or has no id');
    const client = clients.allocate();
    clients.name(client, reader.bytes, idStart, idStart + idLength);
    words.forEach((word, i) => clients.rows.set(client, c.ANSWERED_LOW + i, word));
    clients.noteChange(client);
    let last = exactlyOnce.answeredThrough(client);
    for (let i = 0; i < kept; i++) {
      const requestId = replies.u53();
      const length = replies.u32();
      const start = replies.skip(length);
      const isReply = requestId > last && decodeResult(reader.bytes, start, length) !== undefined;
      if (!isReply) throw new SnapshotDamagedError('a stored reply in the snapshot is malformed or out of order');
      exactlyOnce.keep(client, requestId, reader.bytes, start, length);
      last = requestId;
    }
    return client;
  }
}

function readLimits(reader: ByteReader): StateLimits {
  return Object.fromEntries(LIMITS_IN_ORDER.map((key) => [key, reader.u53()])) as unknown as StateLimits;
}

function readRules(reader: ByteReader, limits: ClusterLimits): ClusterRules {
  const level = reader.u32();
  const bits = reader.u32();
  const plan = LEVEL_PLANS[bits & RULES_PLAN];
  const historyId = readId(reader);
  const parentId = readId(reader);
  if (level > LEVEL_MAX)
    throw new SnapshotDamagedError(
      `the snapshot has feature level ${level}, but this release supports levels up to ${LEVEL_MAX}`,
    );
  const isPossible =
    level >= 1 && plan !== undefined && bits <= (RULES_PLAN | RULES_NAMED | RULES_RESTORED) && arePossible(limits);
  if (!isPossible) throw new SnapshotDamagedError('the snapshot has an invalid feature level, level plan or limits');
  return {
    level,
    limits: pick(limits),
    historyId: (bits & RULES_NAMED) === 0 ? undefined : historyId,
    parentId: (bits & RULES_RESTORED) === 0 ? undefined : parentId,
    plan,
  };
}

function readId(reader: ByteReader): Uint8Array {
  const start = reader.skip(HISTORY_ID_BYTES);
  return reader.bytes.slice(start, start + HISTORY_ID_BYTES);
}

/** Loads the ACL records of a snapshot. Each `read` method returns false for a partial record. */
class AclRestorer {
  readonly #state: State;
  readonly #acls: StoredAcl[] = [];
  /**
   * Which restored znode has which ACL, as pairs of its index in the znode table and an index into
   * `#acls`.
   */
  readonly #assignments: number[] = [];

  constructor(state: State) {
    this.#state = state;
  }

  readAcl(reader: ByteReader): boolean {
    const length = reader.u32();
    if (length > ACL_BYTES_MAX) throw new SnapshotDamagedError('an ACL in the snapshot exceeds the maximum size');
    const start = reader.skip(length);
    if (reader.failed) return false;
    const bytes = reader.bytes.subarray(start, start + length);
    const entries = decodeAcl(bytes);
    if (entries === undefined || isOpenAcl(entries) || this.#state.rules.current.level < LEVEL_OF_ZOOKEEPER)
      throw new SnapshotDamagedError('the snapshot contains an invalid ACL');
    this.#acls.push(new StoredAcl(entries, bytes));
    return true;
  }

  readAssignment(reader: ByteReader): boolean {
    const slot = reader.u32();
    const index = reader.u32();
    if (reader.failed) return false;
    this.#assignments.push(slot, index);
    return true;
  }

  /**
   * Call it after all znodes are restored: an ACL's part of the state's hash depends on its znode's
   * path.
   */
  finish(): void {
    const { table, acls } = this.#state.store;
    for (let i = 0; i < this.#assignments.length; i += 2) {
      const slot = this.#assignments[i]!;
      const acl = this.#acls[this.#assignments[i + 1]!];
      if (acl === undefined || slot >= table.rows.end || !table.isLive(slot))
        throw new SnapshotDamagedError('the snapshot assigns an unknown ACL, or an ACL to an unknown znode');
      acls.set(slot, acl);
    }
  }
}
