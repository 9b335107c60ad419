import { CommandReader, Cursor, KIND_CHECK, KIND_CHECK_ABSENT } from '@zkl/wire';
import { COMMAND_KINDS, type KindName } from '@zkl/wire/internal';
import type { ColumnStore } from '../store/column-store.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import { measureSubtree } from './measure-subtree.ts';
import type { TransactionApplier } from './transaction-applier.ts';
import { ANY_VERSION, type TreeWriter } from './tree-writer.ts';

/** Copying this many bytes of a value takes about as long as changing a znode. */
const BYTES_PER_CHANGE = 2_048;

const NAMES_BY_NUMBER: KindName[] = [];
for (const [name, { number }] of Object.entries(COMMAND_KINDS)) NAMES_BY_NUMBER[number] = name as KindName;

/**
 * Estimates the work of a write on the current state, in changes of one znode. The bytes that the
 * write itself contains do not count, because blocks are also limited by their size.
 *
 * A write that would fail at once counts little, or a series of them would delay all other writes.
 */
export class WorkEstimator {
  readonly #store: ColumnStore;
  readonly #tree: Pick<TreeWriter, 'find'>;
  readonly #transactions: Pick<TransactionApplier, 'holdsNow'>;
  readonly #command = new CommandReader();
  readonly #step = new CommandReader();
  readonly #cursor = new Cursor();

  constructor(store: ColumnStore, tree: Pick<TreeWriter, 'find'>, transactions: Pick<TransactionApplier, 'holdsNow'>) {
    this.#store = store;
    this.#tree = tree;
    this.#transactions = transactions;
  }

  /** Returns at least 1 and at most `max`, and visits no more znodes than that. */
  workOf(operation: Uint8Array, max: number): number {
    const command = this.#command;
    if (!command.read(operation, 0, operation.length)) return 1;
    const { hasSession, sessionEpoch, sessionCounter } = command;
    if (hasSession && this.#store.extras.sessions.find(sessionEpoch, sessionCounter) === NO_SLOT) return 1;
    return Math.min(this.#ofKind(command, max), max);
  }

  /** The switch is exhaustive, so a new kind of write does not compile until it has an estimate. */
  #ofKind(reader: CommandReader, max: number): number {
    const kind = NAMES_BY_NUMBER[reader.kind]!;
    switch (kind) {
      case 'set':
      case 'create':
      case 'put':
      case 'putWithTtl':
      case 'createWithParents':
      case 'createWithContainers':
        return 1;
      case 'transaction':
        return this.#ofTransaction(reader, max);
      // A delete copies the value to the change history, and a `get` copies it to the result.
      case 'delete':
      case 'get':
        return this.#ofValue(reader);
      case 'deleteRecursive':
        return this.#ofSubtree(this.#find(reader), max);
      case 'setQuota':
        return this.#ofQuota(reader, max);
      case 'sessionClose':
        return this.#ofSession(reader.sessionEpoch, reader.sessionCounter);
      case 'sessionsExpire':
        return this.#ofExpiry(reader);
      case 'reap':
      case 'sessionsCheckpoint':
        return 1 + reader.listCount;
      case 'check':
      case 'checkAbsent':
      case 'exists':
      case 'advanceSequence':
      case 'setAcl':
      case 'sessionOpen':
      case 'sessionAttach':
      case 'registerWrite':
      case 'registerGuess':
      case 'raiseLevel':
      case 'planLevel':
      case 'nameHistory':
      case 'setLimits':
        return 1;
      // The reader skips these prefixes, and reports the command inside.
      case 'as':
      case 'guarded':
      case 'keepsQuotas':
        return 1;
      default:
        return kind satisfies never;
    }
  }

  /** Every step counts, but values and subtrees only in the steps that would be reached. */
  #ofTransaction(reader: CommandReader, max: number): number {
    const { bytes, listCount, thenStart, thenCount, elseStart, elseCount } = reader;
    const holds = this.#transactions.holdsNow(reader);
    let work = 1 + listCount + Math.max(thenCount, elseCount);
    let at = holds ? thenStart : elseStart;
    for (let left = holds ? thenCount : elseCount; left > 0 && work < max; left--) {
      at = this.#step.readOperation(bytes, at, bytes.length);
      if (this.#failsCondition(this.#step)) break;
      work += this.#ofKind(this.#step, max) - 1;
    }
    return work;
  }

  /** Whether a step fails on the current state, because of its version or a check. */
  #failsCondition(step: CommandReader): boolean {
    if (step.kind === KIND_CHECK_ABSENT) return this.#find(step) !== NO_SLOT;
    return (step.kind === KIND_CHECK || step.expectedVersion !== ANY_VERSION) && this.#find(step) === NO_SLOT;
  }

  #ofValue(reader: CommandReader): number {
    const node = this.#find(reader);
    return node === NO_SLOT ? 1 : 1 + changesOf(Math.max(0, this.#store.dataLength(node)));
  }

  /** Only a new quota has to measure its subtree. */
  #ofQuota(reader: CommandReader, max: number): number {
    const node = this.#find(reader);
    return reader.quota === null || this.#store.quotas.get(node) !== undefined ? 1 : this.#ofSubtree(node, max);
  }

  #ofSubtree(node: number, max: number): number {
    if (node === NO_SLOT) return 1;
    const subtree = measureSubtree(this.#store.table, node, max);
    return subtree === undefined ? max : subtree.count + changesOf(subtree.bytes);
  }

  #ofSession(epoch: number, counter: number): number {
    const { sessions } = this.#store.extras;
    const session = sessions.find(epoch, counter);
    return session === NO_SLOT ? 1 : 1 + sessions.ephemerals(session);
  }

  #ofExpiry({ bytes, listStart, listCount }: CommandReader): number {
    const cursor = this.#cursor;
    cursor.reset(bytes, listStart, bytes.length);
    let work = 1;
    for (let index = 0; index < listCount; index++) work += this.#ofSession(cursor.uint32(), cursor.uint32());
    return work;
  }

  /** Returns NO_SLOT unless the znode exists, and has the expected version. */
  #find({ bytes, pathStart, pathEnd, expectedVersion }: CommandReader): number {
    const node = this.#tree.find(bytes, pathStart, pathEnd) ?? NO_SLOT;
    if (node === NO_SLOT || expectedVersion === ANY_VERSION) return node;
    return this.#store.version(node) === expectedVersion ? node : NO_SLOT;
  }
}

function changesOf(bytes: number): number {
  return Math.floor(bytes / BYTES_PER_CHANGE);
}
