import { ByteWriter, HISTORY_ID_BYTES, LEVEL_PLANS } from '@zkl/wire';
import { ChunkWriter } from './chunk-writer.ts';
import * as c from '../exactly-once/client-table.ts';
import type { StoredAcl } from '../store/acl-table.ts';
import * as f from '../store/node-fields.ts';
import type { ClusterRules } from '../writes/cluster-rules.ts';
import { SAVED as SESSION_SAVED, SESSION_WORDS } from '../store/session-table.ts';
import {
  CLIENT_WORDS,
  FORMAT_LEVEL_0,
  FORMAT_VERSION,
  LIMITS_IN_ORDER,
  MAGIC,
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
  RULES_NAMED,
  RULES_RESTORED,
} from './snapshot-format.ts';
import type { State } from '../state.ts';

/**
 * The maximum number of slots that one step visits: about a millisecond of work if most are free.
 */
const SLOTS_PER_STEP_MAX = 1 << 14;
/** A value of this size is not copied early just because its znode's metadata change. */
const DEFERRED_BYTES_MIN = 1 << 10;

/**
 * A snapshot must show the state at one zxid, but a server cannot pause writes while it serializes
 * a large tree. This writer walks the slots of the znodes and then of the clients, one step per
 * chunk, while writes continue. If a row is about to change before the walk has reached it, its old
 * content is written first, and the row is marked so that the walk skips it.
 */
export class SnapshotWriter implements IterableIterator<Uint8Array> {
  readonly #state: State;
  readonly #mark: number;
  readonly #onEnd: () => void;
  readonly #slotsPerStep: number;
  readonly #chunks: ChunkWriter;
  readonly #scratch = new ByteWriter(1 << 12);
  readonly #nodesEnd: number;
  readonly #clientsEnd: number;
  readonly #sessionsEnd: number;
  /** The ACLs written so far, with the index of each one's record. */
  readonly #aclIndexes = new Map<StoredAcl, number>();
  /** The old metadata of the znodes whose value is still to be read from the tree, by slot. */
  readonly #deferred = new Map<number, { readonly head: Uint8Array; readonly acl: StoredAcl | undefined }>();
  #nodeCursor = 0;
  #clientCursor = 0;
  #sessionCursor = 0;
  #isWalked = false;
  #recordsBytesMax: number;

  /**
   * `mark` must differ from that of every earlier snapshot. `onEnd` is called once no more table
   * rows must be saved for this snapshot.
   */
  constructor(state: State, mark: number, onEnd: () => void, slotsPerStep = SLOTS_PER_STEP_MAX) {
    this.#state = state;
    this.#mark = mark;
    this.#onEnd = onEnd;
    this.#slotsPerStep = slotsPerStep;
    this.#nodesEnd = state.store.table.rows.end;
    this.#clientsEnd = state.exactlyOnce.clients.rows.end;
    this.#sessionsEnd = state.store.extras.sessions.rows.end;
    this.#chunks = new ChunkWriter(state.store.table.backlog);
    this.#recordsBytesMax = state.store.table.recordsBytes;
    this.#writeHeader();
    state.store.observe((slot, keepsValue) => {
      this.#recordsBytesMax = Math.max(this.#recordsBytesMax, state.store.table.recordsBytes);
      this.#saveNode(slot, keepsValue);
      this.#chunks.spill();
    });
    state.exactlyOnce.observe((slot) => this.#saveClient(slot));
    state.store.extras.sessions.observe((slot) => this.#saveSession(slot));
  }

  /**
   * The memory that old values take beyond the largest size of the tree during this snapshot. The
   * consensus node keeps it bounded, by reading faster and by delaying blocks.
   */
  get extraBytes(): number {
    const { recordsBytes, backlog } = this.#state.store.table;
    return Math.max(0, backlog.arenaBytes - Math.max(0, this.#recordsBytesMax - recordsBytes));
  }

  [Symbol.iterator](): this {
    return this;
  }

  /** Returns the next chunk, whose bytes are valid until the next call. */
  next(): IteratorResult<Uint8Array, undefined> {
    if (!this.#isWalked && !this.#chunks.hasChunk) this.#step();
    if (this.#chunks.hasChunk) return { done: false, value: this.#chunks.take() };
    return { done: true, value: undefined };
  }

  return(): IteratorResult<Uint8Array, undefined> {
    if (!this.#isWalked) this.#end();
    while (this.#chunks.hasChunk) this.#chunks.take();
    return { done: true, value: undefined };
  }

  /**
   * Continues the walk until a chunk is full or the step's slots are used up. Produces at least one
   * chunk.
   */
  #step(): void {
    let budget = this.#slotsPerStep;
    while (!this.#chunks.hasChunk && budget-- > 0) {
      if (this.#nodeCursor < this.#nodesEnd) {
        const slot = this.#nodeCursor;
        this.#saveNode(slot);
        this.#nodeCursor = slot + 1;
      } else if (this.#clientCursor < this.#clientsEnd) {
        const slot = this.#clientCursor;
        this.#saveClient(slot);
        this.#clientCursor = slot + 1;
      } else if (this.#sessionCursor < this.#sessionsEnd) {
        const slot = this.#sessionCursor;
        this.#saveSession(slot);
        this.#sessionCursor = slot + 1;
      } else {
        this.#scratch.reset();
        this.#scratch.u8(RECORD_END);
        this.#flush();
        this.#end();
        break;
      }
    }
    if (!this.#chunks.hasChunk || this.#isWalked) this.#chunks.seal();
  }

  #end(): void {
    this.#isWalked = true;
    this.#state.store.observe(undefined);
    this.#state.exactlyOnce.observe(undefined);
    this.#state.store.extras.sessions.observe(undefined);
    this.#onEnd();
  }

  #flush(): void {
    this.#chunks.write(this.#scratch.bytes, 0, this.#scratch.length);
  }

  #writeHeader(): void {
    const { store, exactlyOnce, register, rules, epoch, counter, timeMs } = this.#state;
    const out = this.#scratch;
    out.reset();
    out.u32(MAGIC);
    out.u32(rules.current.level === 0 ? FORMAT_LEVEL_0 : FORMAT_VERSION);
    for (const key of LIMITS_IN_ORDER) out.u53(rules.limits[key]);
    out.u32(epoch);
    out.u32(counter);
    out.u53(timeMs);
    out.u53(exactlyOnce.blockMs);
    out.u53(exactlyOnce.steadyMs);
    out.u53(register.guesses);
    out.u53(register.hits);
    const { a, b } = this.#state.digest();
    out.u32(a >>> 0);
    out.u32(b >>> 0);
    out.u32(this.#nodesEnd);
    out.u32(store.count);
    out.u32(exactlyOnce.clients.count);
    out.u32(store.extras.sessions.count);
    if (rules.current.level > 0) writeRules(rules.current, out);
    this.#flush();
  }

  #saveNode(slot: number, keepsValue = false): void {
    if (slot < this.#nodeCursor || slot >= this.#nodesEnd) return;
    const { store } = this.#state;
    const { table } = store;
    const row = table.rows.chunk(slot);
    const at = table.rows.at(slot);
    if (row[at + f.SAVED] === this.#mark) return;
    const deferred = this.#deferred.size === 0 ? undefined : this.#deferred.get(slot);
    if (keepsValue && row[at + f.DATA_LENGTH]! >= DEFERRED_BYTES_MIN) {
      if (deferred !== undefined) return;
      const { bytes, length } = this.#encodeHead(slot, row, at);
      this.#deferred.set(slot, { head: new Uint8Array(bytes.subarray(0, length)), acl: store.acls.get(slot) });
      return;
    }
    row[at + f.SAVED] = this.#mark;
    if (row[at + f.NAME_MARK] === 0) return;
    if (deferred === undefined) {
      this.#encodeHead(slot, row, at);
      this.#flush();
    } else {
      this.#deferred.delete(slot);
      this.#chunks.write(deferred.head, 0, deferred.head.length);
    }
    const bytes = table.recordBytes(slot);
    this.#chunks.write(bytes, table.nameOffset(slot), row[at + f.NAME_MARK]! - 1);
    this.#chunks.write(bytes, table.valueOffset(slot), Math.max(0, row[at + f.DATA_LENGTH]!));
    const acl = deferred === undefined ? store.acls.get(slot) : deferred.acl;
    if (acl !== undefined) this.#writeAcl(slot, acl);
  }

  /** Encodes the part of a znode's record that precedes its name, into the scratch buffer. */
  #encodeHead(slot: number, row: Int32Array, at: number): ByteWriter {
    const { quotas } = this.#state.store;
    const out = this.#scratch;
    out.reset();
    const hasQuota = quotas.count !== 0 && quotas.get(slot) !== undefined;
    const isSpecial = hasQuota || row[at + f.EXTRA] !== 0;
    out.u8(isSpecial ? RECORD_SPECIAL_NODE : RECORD_NODE);
    out.u32(slot);
    out.u32(row[at + f.PARENT]!);
    out.u32(row[at + f.NAME_MARK]! - 1);
    for (let i = 0; i < f.IMAGE_WORDS; i++) out.u32(row[at + f.IMAGE + i]!);
    if (isSpecial) this.#writeSpecial(slot, row[at + f.EXTRA] !== 0);
    return out;
  }

  #writeAcl(slot: number, acl: StoredAcl): void {
    const out = this.#scratch;
    out.reset();
    if (!this.#aclIndexes.has(acl)) {
      this.#aclIndexes.set(acl, this.#aclIndexes.size);
      out.u8(RECORD_ACL);
      out.u32(acl.bytes.length);
      out.raw(acl.bytes);
    }
    out.u8(RECORD_NODE_ACL);
    out.u32(slot);
    out.u32(this.#aclIndexes.get(acl)!);
    this.#flush();
  }

  /** Writes the extra fields of an ephemeral, container or TTL znode, and the znode's quota. */
  #writeSpecial(slot: number, hasExtra: boolean): void {
    const { extras, quotas } = this.#state.store;
    const out = this.#scratch;
    const [a, b] = hasExtra ? extras.params(slot) : [0, 0];
    out.u32(extras.mode(slot));
    out.u32(a);
    out.u32(b);
    const quota = quotas.get(slot)?.quota;
    if (quota === undefined) return out.u32(-1);
    const bounds = [quota.countSoft, quota.countHard, quota.bytesSoft, quota.bytesHard];
    out.u32(bounds.reduce<number>((bits, bound, i) => (bound === undefined ? bits : bits | (1 << i)), 0));
    for (const bound of bounds) if (bound !== undefined) out.u53(bound);
  }

  #saveSession(slot: number): void {
    if (slot < this.#sessionCursor || slot >= this.#sessionsEnd) return;
    const { sessions } = this.#state.store.extras;
    if (sessions.rows.get(slot, SESSION_SAVED) === this.#mark) return;
    sessions.rows.set(slot, SESSION_SAVED, this.#mark);
    if (!sessions.isLive(slot)) return;
    const out = this.#scratch;
    out.reset();
    const attachment = sessions.attachment(slot);
    out.u8(attachment === 0 ? RECORD_SESSION : RECORD_ATTACHED_SESSION);
    out.u32(sessions.epoch(slot));
    out.u32(sessions.counter(slot));
    for (let i = 0; i < SESSION_WORDS; i++) out.u32(sessions.word(slot, i));
    if (attachment !== 0) out.u32(attachment);
    if (sessions.idleMs(slot) !== 0) {
      out.u8(RECORD_SESSION_IDLE);
      for (const word of [sessions.epoch(slot), sessions.counter(slot), sessions.idleMs(slot)]) out.u32(word);
    }
    this.#flush();
  }

  #saveClient(slot: number): void {
    if (slot < this.#clientCursor || slot >= this.#clientsEnd) return;
    const { clients, replies } = this.#state.exactlyOnce;
    const { rows } = clients;
    if (rows.get(slot, c.SAVED) === this.#mark) return;
    rows.set(slot, c.SAVED, this.#mark);
    const idLength = rows.get(slot, c.ID_LENGTH);
    if (idLength === 0) return;
    const out = this.#scratch;
    out.reset();
    const owner = clients.ownerOf(slot);
    out.u8(owner === undefined ? RECORD_CLIENT : RECORD_OWNED_CLIENT);
    if (owner !== undefined) {
      out.u8(owner.length);
      out.raw(owner);
    }
    out.u32(idLength);
    out.u32(rows.get(slot, c.KEPT));
    for (let i = 0; i < CLIENT_WORDS; i++) out.u32(rows.get(slot, c.ANSWERED_LOW + i));
    this.#flush();
    this.#chunks.write(clients.idBytes(slot), clients.idOffset(slot), idLength);
    for (let next = rows.get(slot, c.FIRST); next !== 0; next = replies.next(next - 1)) {
      out.reset();
      out.u53(replies.requestId(next - 1));
      out.u32(replies.length(next - 1));
      this.#flush();
      this.#chunks.write(replies.bytes(next - 1), replies.offset(next - 1), replies.length(next - 1));
    }
  }
}

const NO_ID = new Uint8Array(HISTORY_ID_BYTES);

function writeRules({ level, plan, historyId, parentId }: ClusterRules, out: ByteWriter): void {
  out.u32(level);
  out.u32(
    LEVEL_PLANS.indexOf(plan) |
      (historyId === undefined ? 0 : RULES_NAMED) |
      (parentId === undefined ? 0 : RULES_RESTORED),
  );
  out.raw(historyId ?? NO_ID);
  out.raw(parentId ?? NO_ID);
}
