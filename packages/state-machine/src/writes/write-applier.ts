import {
  KIND_CREATE,
  KIND_CREATE_WITH_PARENTS,
  KIND_DELETE,
  KIND_DELETE_RECURSIVE,
  KIND_PUT,
  KIND_REAP,
  KIND_REGISTER_GUESS,
  KIND_REGISTER_WRITE,
  KIND_SESSION_ATTACH,
  KIND_SESSION_CLOSE,
  KIND_SESSION_OPEN,
  KIND_SESSIONS_CHECKPOINT,
  KIND_SESSIONS_EXPIRE,
  KIND_SET,
  KIND_SET_ACL,
  KIND_SET_QUOTA,
  KIND_TRANSACTION,
  MODE_CONTAINER,
  MODE_PERSISTENT,
  type CommandReader,
  type ErrorCode,
  type ErrorResult,
  type Result,
  SET_RESULT_WORDS,
} from '@zkl/wire';
import { KIND_CREATE_WITH_CONTAINERS, KIND_PUT_WITH_TTL } from '@zkl/wire/internal';
import type { ChangeHistory } from '../history/change-history.ts';
import { ChangeRecorder } from '../history/change-recorder.ts';
import type { ColumnStore } from '../store/column-store.ts';
import { COUNT_NODES_MAX, type StateLimits } from '../limits.ts';
import { AclGuard } from './acl-guard.ts';
import type { Register } from './guess-register.ts';
import type { Rules } from './cluster-rules.ts';
import { SessionApplier, type BeforeValueReaped } from './session-applier.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import { TransactionApplier } from './transaction-applier.ts';
import { errorAt, TreeWriter, zxidOf } from './tree-writer.ts';
import type { Moment } from '../store/write-stamps.ts';
import { measureSubtree } from './measure-subtree.ts';
import { WorkEstimator } from './work-estimator.ts';

/**
 * The outcome of a write: its result or, for a successful set, the slot of the znode. Sets are the
 * hot path, so `resultOfSet` or `wordsOfSet` builds their result only when it is needed.
 */
export type Applied = Result | number;

/**
 * Every server must accept or reject a write for the same reason and make the same changes. The
 * files in this directory define those checks and changes, and this class dispatches each command
 * to the rules for its kind.
 */
export class WriteApplier {
  readonly estimator: WorkEstimator;
  readonly #store: ColumnStore;
  readonly #register: Register;
  readonly #limits: StateLimits;
  readonly #rules: Rules;
  readonly #recorder: ChangeRecorder | undefined;
  readonly #tree: TreeWriter;
  readonly #sessions: SessionApplier;
  readonly #transactions: TransactionApplier;
  readonly #words = new Int32Array(SET_RESULT_WORDS);

  constructor(
    store: ColumnStore,
    register: Register,
    rules: Rules,
    seed: number,
    history: ChangeHistory | undefined,
    beforeValueReaped: BeforeValueReaped,
  ) {
    this.#store = store;
    this.#register = register;
    const { limits } = rules;
    this.#limits = limits;
    this.#rules = rules;
    this.#recorder = history === undefined ? undefined : new ChangeRecorder(history, store);
    this.#tree = new TreeWriter(store, rules, seed, this.#recorder);
    this.#sessions = new SessionApplier(store, rules, this.#tree, beforeValueReaped);
    this.#transactions = new TransactionApplier(store, limits, this.#tree, history);
    this.estimator = new WorkEstimator(store, this.#tree, this.#transactions);
  }

  /**
   * Applies the write in `reader`. If it names a session that is not open, or that has moved to
   * another connection, it is rejected before any other check.
   */
  apply(reader: CommandReader, moment: Moment, leader: number): Applied {
    if (reader.sessionCounter !== 0) {
      const { sessions } = this.#store.extras;
      const session = sessions.find(reader.sessionEpoch, reader.sessionCounter);
      if (session === NO_SLOT) return this.refuse('SESSION_EXPIRED', reader, moment);
      if (reader.isGuarded && reader.attachment !== sessions.attachment(session))
        return this.refuse('SESSION_MOVED', reader, moment);
    }
    this.#tree.guard = reader.isGuarded ? new AclGuard(this.#store.acls, reader) : undefined;
    this.#tree.keepsQuotas = reader.keepsQuotas;
    switch (reader.kind) {
      case KIND_CREATE:
      case KIND_CREATE_WITH_PARENTS:
      case KIND_CREATE_WITH_CONTAINERS:
        return this.#tree.create(reader, moment, reader.sessionEpoch, reader.sessionCounter);
      case KIND_SET:
        return this.#tree.setNode(reader, moment);
      case KIND_PUT:
        return this.#tree.put(reader, moment);
      case KIND_PUT_WITH_TTL:
        return this.#tree.putWithTtl(reader, moment);
      case KIND_DELETE:
        return this.#tree.delete(reader, moment);
      case KIND_REGISTER_WRITE:
        return this.#writeRegister(reader, moment);
      case KIND_REGISTER_GUESS:
        return this.#guessRegister(reader, moment, leader);
      default:
        return this.#applyRare(reader, moment);
    }
  }

  /** Builds the result of a set. Call it before the next write is applied. */
  resultOfSet(node: number, moment: Moment): Result {
    return this.#tree.resultOfSet(node, moment);
  }

  /** Returns a set's result in the form that `packSetResult` takes, valid until the next call. */
  wordsOfSet(node: number, moment: Moment): Int32Array {
    const words = this.#words;
    words[0] = moment.epoch;
    words[1] = moment.counter;
    this.#store.statWords(node, words, 2);
    return words;
  }

  #applyRare(reader: CommandReader, moment: Moment): Result {
    switch (reader.kind) {
      case KIND_DELETE_RECURSIVE:
        return this.#tree.deleteRecursive(reader, moment, Infinity);
      case KIND_TRANSACTION:
        return this.#transactions.apply(reader, moment);
      case KIND_SET_QUOTA:
        return this.#setQuota(reader, moment);
      case KIND_SET_ACL:
        return this.#tree.setAcl(reader, moment);
      case KIND_SESSION_ATTACH:
        return this.#sessions.attach(reader, moment);
      case KIND_REAP:
        return this.#sessions.reap(reader, moment);
      case KIND_SESSION_OPEN:
        return this.#sessions.open(reader, moment);
      case KIND_SESSION_CLOSE:
        return this.#sessions.close(reader, moment);
      case KIND_SESSIONS_EXPIRE:
        return this.#sessions.expire(reader, moment);
      case KIND_SESSIONS_CHECKPOINT:
        return this.#sessions.checkpoint(reader, moment);
      default:
        return this.#setRules(reader, moment);
    }
  }

  #setRules({ rule }: CommandReader, moment: Moment): Result {
    const refusal = rule === undefined ? 'MARSHALLING_ERROR' : this.#rules.apply(rule);
    return refusal === undefined ? { kind: 'rulesSet', zxid: zxidOf(moment) } : errorAt(moment, refusal);
  }

  #writeRegister(reader: CommandReader, moment: Moment): Result {
    const { bytes, dataStart, dataLength } = reader;
    if (dataLength > this.#limits.valueBytesMax) return this.refuse('VALUE_TOO_LARGE', reader, moment);
    const version = this.#register.write(bytes, dataStart, dataLength, moment, this.#recorder);
    if (typeof version !== 'number') return this.refuse(version, reader, moment);
    return { kind: 'registerWritten', zxid: zxidOf(moment), version };
  }

  #guessRegister(reader: CommandReader, moment: Moment, leader: number): Result {
    const matched = this.#register.guess(reader.bytes, reader.dataStart, reader.dataLength);
    return { kind: 'guessed', zxid: zxidOf(moment), matched, version: this.#register.version(), leader };
  }

  /** Setting a new quota counts the znode's subtree, which dominates the cost of this write. */
  #setQuota(reader: CommandReader, moment: Moment): Result {
    const { quotas } = this.#store;
    const node = this.#tree.find(reader.bytes, reader.pathStart, reader.pathEnd);
    if (node === undefined) return this.refuse('BAD_ARGUMENTS', reader, moment);
    if (node === NO_SLOT) return this.refuse('NO_NODE', reader, moment);
    if (reader.quota === null) this.#store.setQuota(node, undefined);
    else {
      const mode = this.#store.extras.mode(node);
      if (reader.keepsQuotas && mode !== MODE_PERSISTENT && mode !== MODE_CONTAINER)
        return this.refuse('BAD_ARGUMENTS', reader, moment);
      const isNew = quotas.get(node) === undefined;
      const used = isNew ? measureSubtree(this.#store.table, node, COUNT_NODES_MAX) : { count: 0, bytes: 0 };
      const isTooMuch = used === undefined || (isNew && quotas.count >= this.#limits.quotasMax);
      if (isTooMuch) return this.refuse('TOO_MANY_NODES', reader, moment);
      this.#store.setQuota(node, reader.quota);
      if (reader.keepsQuotas) this.#store.makePersistent(node);
      if (isNew) quotas.fill(node, used.count, used.bytes);
    }
    return { kind: 'quotaSet', zxid: zxidOf(moment) };
  }

  /**
   * Builds an error result with the command's path, unless that path is too long or is not valid
   * UTF-8.
   */
  refuse(code: ErrorCode, reader: CommandReader, moment: Moment): ErrorResult {
    return this.#tree.refuse(code, reader, moment);
  }
}
