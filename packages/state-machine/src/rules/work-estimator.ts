import { CommandReader, Cursor } from '@zkl/wire';
import { COMMAND_KINDS, type KindName } from '@zkl/wire/internal';
import type { ColumnStore } from '../store/column-store.js';
import { NO_SLOT } from '../store/slot-index.js';
import { measureSubtree } from './measure-subtree.js';
import type { TreeWriter } from './tree-writer.js';

/** Copying this many bytes of a value takes about as long as changing a znode. */
const BYTES_PER_CHANGE = 2_048;

const NAMES_BY_NUMBER: KindName[] = [];
for (const [name, { number }] of Object.entries(COMMAND_KINDS)) NAMES_BY_NUMBER[number] = name as KindName;

/**
 * Estimates the work of a write on the current state, in changes of one znode. The bytes that the
 * write itself contains do not count, because blocks are also limited by their size.
 */
export class WorkEstimator {
  readonly #store: ColumnStore;
  readonly #tree: Pick<TreeWriter, 'find'>;
  readonly #command = new CommandReader();
  readonly #step = new CommandReader();
  readonly #cursor = new Cursor();

  constructor(store: ColumnStore, tree: Pick<TreeWriter, 'find'>) {
    this.#store = store;
    this.#tree = tree;
  }

  /** Returns at least 1 and at most `max`, and visits no more znodes than that. */
  workOf(operation: Uint8Array, max: number): number {
    const command = this.#command;
    return command.read(operation, 0, operation.length) ? Math.min(this.#ofKind(command, max), max) : 1;
  }

  /** The switch is exhaustive, so a new kind of write does not compile until it has an estimate. */
  #ofKind(reader: CommandReader, max: number): number {
    const kind = NAMES_BY_NUMBER[reader.kind]!;
    switch (kind) {
      case 'set':
      case 'create':
      case 'put':
      case 'createWithParents':
        return 1;
      case 'transaction':
        return this.#ofTransaction(reader, max);
      // A delete copies the value to the change history, and a `get` copies it to the result.
      case 'delete':
      case 'get':
        return this.#ofValue(reader);
      case 'deleteRecursive':
      case 'setQuota':
        return this.#ofSubtree(reader, max);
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
        return 1;
      default:
        return kind satisfies never;
    }
  }

  /** Which branch will run is not known, so both count. */
  #ofTransaction({ bytes, listCount, thenStart, thenCount, elseStart, elseCount }: CommandReader, max: number): number {
    let work = 1 + listCount;
    for (let index = 0, at = thenStart; index < thenCount + elseCount && work < max; index++) {
      at = this.#step.readOperation(bytes, index === thenCount ? elseStart : at, bytes.length);
      work += this.#ofKind(this.#step, max - work);
    }
    return work;
  }

  #ofValue(reader: CommandReader): number {
    const node = this.#find(reader);
    return node === NO_SLOT ? 1 : 1 + changesOf(Math.max(0, this.#store.dataLength(node)));
  }

  #ofSubtree(reader: CommandReader, max: number): number {
    const node = this.#find(reader);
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

  #find({ bytes, pathStart, pathEnd }: CommandReader): number {
    return this.#tree.find(bytes, pathStart, pathEnd) ?? NO_SLOT;
  }
}

function changesOf(bytes: number): number {
  return Math.floor(bytes / BYTES_PER_CHANGE);
}
