import type { ColumnStore } from './column-store.ts';
import * as f from './node-fields.ts';
import type { Journal, RemovedNode } from './rollback-journal-types.ts';

/** The overhead that each undo entry counts against the transaction's size limit. */
const CHANGE_CHARGE_BYTES = 128;
const NO_BYTES = new Uint8Array(0);

/** A parent's pzxid, cversion and create counter before a child was created or deleted. */
interface Family {
  readonly parent: number;
  readonly words: readonly number[];
}

type Change =
  | ({ readonly kind: 'family' } & Family)
  | ({ readonly kind: 'inserted'; readonly slot: number } & Family)
  | { readonly kind: 'set'; readonly slot: number; readonly words: readonly number[]; readonly value: Uint8Array }
  | { readonly kind: 'kept'; readonly slot: number; readonly origin: number }
  | ({ readonly kind: 'removed'; readonly node: RemovedNode } & Family);

/**
 * Records the changes of a transaction, so that they can be undone in reverse order. Slots are
 * reused last-freed first, so each restored znode gets its old slot back, and earlier entries stay
 * valid.
 */
export class UndoLog implements Journal {
  /** The size of the undo log in bytes. It is deterministic, so all servers agree on it. */
  chargedBytes = 0;
  readonly #store: ColumnStore;
  readonly #changes: Change[] = [];

  constructor(store: ColumnStore) {
    this.#store = store;
  }

  /**
   * Records a znode's creation for a rollback. Called before its row in the znode table is filled
   * in.
   */
  onInsert(slot: number, parent: number): void {
    this.#note({ kind: 'inserted', slot, parent, words: this.#words(parent, f.FAMILY, f.FAMILY_WORDS) }, 0);
  }

  /** Saves a parent's child-related stat fields for a rollback. Call it before `setFamily`. */
  onFamily(parent: number): readonly number[] {
    const words = this.#words(parent, f.FAMILY, f.FAMILY_WORDS);
    this.#note({ kind: 'family', parent, words }, 0);
    return words;
  }

  onSet(slot: number): void {
    const value = this.#value(slot);
    this.#note({ kind: 'set', slot, words: this.#words(slot, f.DATA, f.DATA_WORDS), value }, value.length);
  }

  /** Records that a container becomes persistent. */
  onKeep(slot: number): void {
    this.#changes.push({ kind: 'kept', slot, origin: this.#store.extras.originOf(slot)! });
  }

  onRemove(slot: number, parent: number): void {
    const { table, extras, quotas, acls } = this.#store;
    const start = table.nameOffset(slot);
    const node: RemovedNode = {
      slot,
      name: table.recordBytes(slot).slice(start, start + table.nameLength(slot)),
      value: this.#value(slot),
      image: this.#words(slot, f.IMAGE, f.IMAGE_WORDS),
      mode: extras.mode(slot),
      params: table.rows.get(slot, f.EXTRA) === 0 ? undefined : extras.params(slot),
      quota: quotas.get(slot)?.quota,
      acl: acls.get(slot),
    };
    const words = this.#words(parent, f.FAMILY, f.FAMILY_WORDS);
    this.#note({ kind: 'removed', node, parent, words }, node.name.length + node.value.length);
  }

  /** Undoes all changes of the failed transaction, the newest first. */
  rollback(): void {
    const store = this.#store;
    store.journal(undefined);
    for (let change = this.#changes.pop(); change !== undefined; change = this.#changes.pop()) {
      switch (change.kind) {
        case 'inserted':
          store.undoInsert(change.slot, change.parent, change.words);
          break;
        case 'family':
          store.setFamily(change.parent, change.words);
          break;
        case 'set':
          store.undoSet(change.slot, change.words, change.value);
          break;
        case 'kept':
          store.extras.setContainer(change.slot, change.origin);
          break;
        case 'removed':
          store.undoRemove(change.node, change.parent, change.words);
          break;
      }
    }
  }

  #note(change: Change, bytes: number): void {
    this.chargedBytes += bytes + CHANGE_CHARGE_BYTES;
    this.#changes.push(change);
  }

  /**
   * Copies fields of a znode into a plain array, which is much cheaper to create than a small typed
   * one.
   */
  #words(slot: number, field: number, count: number): readonly number[] {
    const { rows } = this.#store.table;
    const at = rows.at(slot) + field;
    const chunk = rows.chunk(slot);
    const words = new Array<number>(count);
    for (let i = 0; i < count; i++) words[i] = chunk[at + i]!;
    return words;
  }

  #value(slot: number): Uint8Array {
    const { table } = this.#store;
    const length = table.rows.get(slot, f.DATA_LENGTH);
    if (length <= 0) return NO_BYTES;
    const start = table.valueOffset(slot);
    return table.recordBytes(slot).slice(start, start + length);
  }
}
