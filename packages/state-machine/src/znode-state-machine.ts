import {
  CommandReader,
  LEVEL_OF_CALLERS,
  type ClusterLimits,
  type HistoryName,
  type Result,
  type SessionId,
  type WriteId,
  type Zxid,
} from '@zkl/wire';
import { assert } from './assert.js';
import type { ChangeHistory } from './history/change-history.js';
import { ColumnStore } from './store/column-store.js';
import { endOfWrite, type CommittedBlock } from './committed-block.js';
import { DEFAULT_LIMITS, type StateLimits } from './limits.js';
import { type DigestLanes, hexOf } from './store/hash.js';
import { Lookahead, LOOKAHEAD_WRITES } from './lookahead.js';
import { highWord, lowWord } from './store/node-fields.js';
import type {
  ChildrenAnswer,
  ChildrenOptions,
  CountAnswer,
  ExistsAnswer,
  ExpiredNodeAnswer,
  NamedReap,
  NodeAnswer,
  NodeRefAnswer,
  QuotaAnswer,
  ReadError,
  RegisterAnswer,
  SessionAnswer,
  TtlClock,
} from './reads/reads.js';
import { pick, type ClusterRules, type RecalledRules } from './rules/rules.js';
import { SnapshotReader } from './snapshot/snapshot-reader.js';
import { SnapshotWriter } from './snapshot/snapshot-writer.js';
import { State } from './state.js';
import { TreeReader } from './reads/tree-reader.js';
import { StateReader } from './reads/state-reader.js';
import { zxidOf } from './rules/tree-writer.js';
import { WriteApplier, type Applied } from './rules/write-applier.js';
import type { Moment } from './store/znode-store.js';

export interface ZnodeStateMachineOptions {
  /** Must be the same on all servers. Default: DEFAULT_LIMITS. */
  readonly limits?: Partial<StateLimits> | undefined;
  /** Seeds the hash tables, so that nobody can choose names that collide. A random uint32; it shows in no answer and no digest. Default 0. */
  readonly hashSeed?: number | undefined;
  /** Is told of every change of a node, and reset by `restore`. A new one, that no other machine feeds. Default: none. */
  readonly history?: ChangeHistory | undefined;
  /** Slots that one step of a snapshot looks at, at most. Default 16,384; tests take fewer. */
  readonly snapshotSlotsPerStep?: number | undefined;
  /** Znodes from which on `apply` reads ahead what the writes of a block need. Default 16,384; tests take fewer. */
  readonly lookaheadZnodesMin?: number | undefined;
}

/** What a node takes beside its name and value: its row, and its place in the index. */
const NODE_BYTES = 150;

/**
 * The replicated state: the tree of znodes, the register, and the table that applies each named write once.
 * Implements StateMachine<Result> of @zkl/consensus. Deterministic: no clock, no randomness, no I/O.
 */
export class ZnodeStateMachine {
  /**
   * The owner's steady clock, set before `apply`. It is in no result and no digest: it says when a
   * TTL node is worth a look.
   */
  passedMs = 0;
  /** At level 0. */
  #limits: StateLimits;
  readonly #seed: number;
  readonly #history: ChangeHistory | undefined;
  readonly #slotsPerStep: number | undefined;
  readonly #lookaheadZnodesMin: number | undefined;
  readonly #command = new CommandReader();
  readonly #moment: Moment = { epoch: 0, counter: 0, timeLow: 0, timeHigh: 0 };
  #state: State;
  #applier: WriteApplier;
  #lookahead: Lookahead;
  #reader: TreeReader;
  #stateReader: StateReader;
  #snapshot: SnapshotWriter | undefined;
  #snapshots = 0;

  constructor(options: ZnodeStateMachineOptions = {}) {
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.#seed = (options.hashSeed ?? 0) | 0;
    this.#history = options.history;
    this.#slotsPerStep = options.snapshotSlotsPerStep;
    this.#lookaheadZnodesMin = options.lookaheadZnodesMin;
    this.#state = new State(this.#limits, this.#seed, ColumnStore.withRoot(this.#seed));
    this.#applier = this.#makeApplier();
    this.#lookahead = this.#makeLookahead();
    this.#reader = new TreeReader(this.#state.store, this.#limits, this.#seed);
    this.#stateReader = new StateReader(this.#state, this.#reader);
  }

  /** The level of the cluster, its limits in force, and the name of its history. The same object until a write changes them. */
  get rules(): ClusterRules {
    return this.#state.rules.current;
  }

  /** What the log is read with up to where it rises to level 1. */
  get firstLimits(): ClusterLimits {
    return pick(this.#limits);
  }

  /**
   * Tells what the state of a cluster of level 0 does not hold, and its owner keeps elsewhere: the name of the history once it is committed,
   * when the level is to rise, and under which limits its log is to be applied. What is left out stays. From level 1 on it changes nothing.
   */
  recall({ limits, historyId, parentId, plan }: RecalledRules): void {
    const { rules } = this.#state;
    if (limits !== undefined) this.#limits = { ...this.#limits, ...limits };
    const { current } = rules;
    if (current.level > 0) return;
    rules.set({
      limits: limits ?? current.limits,
      plan: plan ?? current.plan,
      ...(historyId === undefined ? {} : { historyId, parentId }),
    });
  }

  /** Makes this state the beginning of another history. Only for a state that no log leads to. */
  renameHistory({ id, parent }: HistoryName): void {
    this.#state.rules.set({ historyId: id, parentId: parent });
  }

  /** The last write applied; zero before the first. */
  get appliedZxid(): Zxid {
    return { epoch: this.#state.epoch, counter: this.#state.counter };
  }

  /** The time of the log, milliseconds since 1970: never goes back. */
  get timeMs(): number {
    return this.#state.timeMs;
  }

  /** Nodes in the tree, the root included. */
  get znodeCount(): number {
    return this.#state.store.count;
  }

  /** Bytes of all that it holds, about: names and values, kept replies, and 150 for each node. */
  get dataBytes(): number {
    const { store, exactlyOnce } = this.#state;
    return store.table.arena.liveBytes + NODE_BYTES * store.count + exactlyOnce.replies.chargedBytes;
  }

  /** Whether a named write was applied: sent again, it gets its first answer, or is refused. */
  isAnswered({ clientId, requestId }: Pick<WriteId, 'clientId' | 'requestId'>): boolean {
    return this.#state.exactlyOnce.isAnswered(clientId, requestId);
  }

  /** Clients in the exactly-once table. */
  get clientCount(): number {
    return this.#state.exactlyOnce.clients.count;
  }

  /** A digest of the whole state, 16 hexadecimal digits: equal on all servers at equal zxids. O(1). */
  get digest(): string {
    return hexOf(this.#state.digest());
  }

  /** The same as numbers, for who notes many and shows few: making the text is most of what a digest costs. */
  get digestLanes(): DigestLanes {
    return this.#state.digest();
  }

  /**
   * Applies a committed block: one result for each write, in order. What is malformed in it gives MARSHALLING_ERROR as the result. With
   * `resultsWanted` false nothing is answered, which costs less; the state becomes the same.
   * @throws StateMachineFault when the block does not follow on `appliedZxid`: the caller is at fault, and the run ends.
   */
  apply(block: CommittedBlock, resultsWanted = true): readonly Result[] {
    const state = this.#state;
    assertFollows(block, state);
    if (Number.isSafeInteger(block.timeMs) && block.timeMs >= 0) {
      state.timeMs = Math.max(state.timeMs, block.timeMs);
      state.exactlyOnce.passTime(block.timeMs);
    }
    state.store.extras.nowMs = this.passedMs;
    const moment = this.#moment;
    moment.epoch = block.epoch;
    moment.timeLow = lowWord(state.timeMs);
    moment.timeHigh = highWord(state.timeMs);
    const results: Result[] = [];
    const { payload } = block;
    this.#history?.begin(payload);
    for (let i = 0, at = 0; i < block.count; i++) {
      moment.counter = block.firstCounter + i;
      if (i % LOOKAHEAD_WRITES === 0) this.#lookahead.look(payload, at, block.count - i);
      const end = endOfWrite(payload, at);
      const applied = this.#applyWrite(payload, at + 4, end, block.leader);
      if (resultsWanted)
        results.push(typeof applied === 'number' ? this.#applier.resultOfSet(applied, moment) : applied);
      // From a write that is cut off, all that follow are too.
      at = end < 0 ? payload.length : end;
    }
    state.epoch = block.epoch;
    state.counter = block.firstCounter + block.count - 1;
    this.#history?.advance(this.appliedZxid);
    return results;
  }

  #applyWrite(payload: Uint8Array, start: number, end: number, leader: number): Applied {
    const command = this.#command;
    const moment = this.#moment;
    const { exactlyOnce } = this.#state;
    exactlyOnce.expire();
    const isRead = end >= 0 && command.read(payload, start, end);
    // Below its level `as` is what it is to servers that do not know it.
    if (!isRead || (command.callerLength >= 0 && this.rules.level < LEVEL_OF_CALLERS)) {
      return { kind: 'error', zxid: zxidOf(moment), code: 'MARSHALLING_ERROR', path: undefined };
    }
    if (!command.hasWriteId) return this.#applier.apply(command, moment, leader);
    const admission = exactlyOnce.admit(command, moment);
    if (typeof admission !== 'string') return admission;
    if (admission !== 'apply') return this.#applier.refuse(admission, command, moment);
    const applied = this.#applier.apply(command, moment, leader);
    if (typeof applied === 'number') {
      exactlyOnce.rememberSet(command.requestId, this.#applier.wordsOfSet(applied, moment));
    } else exactlyOnce.remember(command.requestId, applied);
    return applied;
  }

  #makeApplier(): WriteApplier {
    const { store, register } = this.#state;
    return new WriteApplier(store, register, this.#state.rules, this.#seed, this.#history);
  }

  #makeLookahead(): Lookahead {
    return new Lookahead(this.#state.store, this.#limits, this.#seed, this.#lookaheadZnodesMin);
  }

  /** A node's data and stat, at `appliedZxid`. Errors: BAD_ARGUMENTS, NO_NODE. */
  get(path: string): NodeAnswer | ReadError {
    return this.#reader.get(path);
  }

  /** A node's stat, or that there is none. Errors: BAD_ARGUMENTS. */
  exists(path: string): ExistsAnswer | ReadError {
    return this.#reader.exists(path);
  }

  /** A page of a node's children, in the order of their names' UTF-8 bytes. Errors: BAD_ARGUMENTS, NO_NODE. */
  children(path: string, options: ChildrenOptions = {}): ChildrenAnswer | ReadError {
    return this.#reader.children(path, options);
  }

  /** How many nodes there are below one. O(1) for the root and for a node with a quota; else a walk over at most 1,000,000. Errors: BAD_ARGUMENTS, NO_NODE, TOO_MANY_NODES. */
  count(path: string): CountAnswer | ReadError {
    return this.#stateReader.count(path);
  }

  /** A node's quota, and what its subtree uses. Errors: BAD_ARGUMENTS, NO_NODE. */
  quota(path: string): QuotaAnswer | ReadError {
    return this.#stateReader.quota(path);
  }

  /** Nodes that `count` has gone over: who answers many questions at once bounds them by it. */
  get nodesWalked(): number {
    return this.#stateReader.walked;
  }

  /** Sessions that are open. */
  get sessionCount(): number {
    return this.#state.store.extras.sessions.count;
  }

  /** An open session, or undefined. */
  session(id: SessionId): SessionAnswer | undefined {
    return this.#stateReader.session(id);
  }

  /** All open sessions, in no order. Ends what it can promise with the next `apply`. */
  sessions(): IterableIterator<SessionAnswer> {
    return this.#stateReader.sessions();
  }

  /** The paths of a session's ephemerals, in the order in which they were made. */
  ephemerals(id: SessionId): string[] {
    return this.#stateReader.ephemerals(id);
  }

  /**
   * What a session owns, from the last made to the first, by its state at the first `next`. Blocks
   * may be applied between two of them: what went meanwhile is left out.
   */
  newestEphemerals(id: SessionId): IterableIterator<NodeRefAnswer> {
    return this.#stateReader.newestEphemerals(id);
  }

  /**
   * Up to `limit` containers that had children and have none: what the leader proposes to reap.
   * O(answer).
   *
   * @param isDue - Whether a container is empty for long enough whose last child was removed by
   *   this write. Those that are empty for longest are asked about first, up to one that is not.
   */
  emptyContainers(limit: number, isDue: (pzxid: Zxid) => boolean = () => true): NodeRefAnswer[] {
    return this.#stateReader.emptyContainers(limit, isDue);
  }

  /** Nodes with a TTL. */
  get ttlCount(): number {
    return this.#state.store.extras.ttlCount;
  }

  /**
   * Up to `limit` nodes without children that were not modified for their TTL, by the owner's
   * clock. O(answer * log n), but for the first searches after a restore.
   */
  expiredTtl(clock: TtlClock, limit: number): ExpiredNodeAnswer[] {
    return this.#stateReader.expiredTtl(clock, limit);
  }

  /**
   * The reaps that were proposed in the name of a client and whose answers are kept, in the order
   * of their request ids.
   */
  namedReaps(clientId: string): NamedReap[] {
    return this.#stateReader.namedReaps(clientId);
  }

  /** The register and its counters. */
  register(): RegisterAnswer {
    return this.#state.register.read();
  }

  /**
   * A consistent cut at the moment of the call, in chunks of at most 256 KiB, each about a millisecond of work. A chunk's bytes are good until the next is asked
   * for. Blocks may be applied between chunks. One at a time; the iterator's `return` ends it and frees what it holds.
   * @throws StateMachineFault while another one is being taken.
   */
  snapshot(): IterableIterator<Uint8Array> {
    assert(this.#snapshot === undefined, 'a snapshot is already being taken');
    this.#snapshots++;
    const snapshot = new SnapshotWriter(
      this.#state,
      this.#snapshots,
      () => {
        if (this.#snapshot === snapshot) this.#snapshot = undefined;
      },
      this.#slotsPerStep,
    );
    this.#snapshot = snapshot;
    return snapshot;
  }

  /**
   * Replaces the whole state by that of a snapshot, whose chunks may be cut anywhere.
   * @throws SnapshotDamagedError when it is damaged, cut off or of another version, OtherLimitsError when it was made under other limits.
   * The state is as it was then, but no longer what the cluster agreed on: the run ends.
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const reader = new SnapshotReader(this.#limits, this.#seed);
    for await (const chunk of chunks) reader.push(chunk);
    const { historyId, parentId, plan } = this.rules;
    this.#state = reader.finish();
    this.recall({ historyId, parentId, plan });
    // One that was being taken goes on over the old state, which changes no more.
    this.#snapshot = undefined;
    this.#history?.reset(this.appliedZxid);
    this.#applier = this.#makeApplier();
    this.#lookahead = this.#makeLookahead();
    this.#reader = new TreeReader(this.#state.store, this.#limits, this.#seed);
    this.#stateReader = new StateReader(this.#state, this.#reader);
  }
}

function assertFollows(block: CommittedBlock, state: State): void {
  const sameEpoch = block.epoch === state.epoch && block.firstCounter === state.counter + 1;
  const laterEpoch = block.epoch > state.epoch && block.firstCounter === 1;
  assert(sameEpoch || laterEpoch, 'a block does not directly follow the last applied block');
  assert(Number.isInteger(block.count) && block.count >= 1, 'a block must contain at least one write');
}
