import { MODE_CONTAINER, PATH_BYTES_MAX, ZXID_ZERO } from '@zkl/wire';
import { FLAG_CONTAINER, FLAG_QUOTA } from './change-fields.ts';
import type { ChangeHistory, DataBytes, PathBytes } from './change-history.ts';
import type { ColumnStore } from '../store/column-store.ts';
import * as f from '../store/node-fields.ts';
import { copyBytes } from '../store/node-table.ts';
import type { Moment } from '../store/write-stamps.ts';

/**
 * Builds a znode's path from the names of its ancestors. The result is valid until the next call.
 */
export class PathBuilder {
  readonly #store: ColumnStore;
  readonly #bytes = new Uint8Array(PATH_BYTES_MAX);

  constructor(store: ColumnStore) {
    this.#store = store;
  }

  build(node: number): PathBytes {
    const { table } = this.#store;
    const bytes = this.#bytes;
    const end = bytes.length;
    let start = end;
    for (let at = node; at !== f.ROOT_SLOT; at = table.rows.get(at, f.PARENT)) {
      const length = table.nameLength(at);
      const from = table.nameOffset(at);
      start -= length;
      copyBytes(table.recordBytes(at), from, length, bytes, start);
      bytes[--start] = 0x2f;
    }
    if (start === end) bytes[--start] = 0x2f;
    return { bytes, start, end };
  }
}

const NO_DATA: DataBytes = { bytes: new Uint8Array(0), start: 0, length: -1 };

type Writable<T> = { -readonly [K in keyof T]: T[K] };

/** Records each create, set and delete of a znode in the change history. */
export class ChangeRecorder {
  readonly #history: ChangeHistory;
  readonly #store: ColumnStore;
  /**
   * The data range passed to the change history. It is reused, to avoid an allocation per write.
   */
  readonly #data: Writable<DataBytes> = { ...NO_DATA };
  readonly #previous: Writable<DataBytes> = { ...NO_DATA };

  constructor(history: ChangeHistory, store: ColumnStore) {
    this.#history = history;
    this.#store = store;
  }

  /**
   * Records a create. Call it after the znode was inserted with `length` bytes of data from
   * `start`.
   */
  created(node: number, path: PathBytes, bytes: Uint8Array, start: number, length: number, moment: Moment): void {
    this.#history.append('created', moment.epoch, moment.counter, path, this.#dataAt(bytes, start, length), NO_DATA, 0);
    this.#note(node);
  }

  /**
   * Records a set. Call it before the znode's data is replaced with `length` bytes from `start`.
   */
  beforeSet(node: number, path: PathBytes, bytes: Uint8Array, start: number, length: number, moment: Moment): void {
    this.#replaces('set', node, path, this.#dataAt(bytes, start, length), moment);
  }

  /** Completes the record of a set with the new stat. Call it after the data was replaced. */
  set(node: number): void {
    this.#note(node);
  }

  /** Records a delete. Call it before the znode is removed. */
  beforeRemove(node: number, path: PathBytes, moment: Moment): void {
    this.#replaces('deleted', node, path, NO_DATA, moment);
    this.#describe(node);
    const { extras, quotas } = this.#store;
    const flags = (extras.mode(node) === MODE_CONTAINER ? FLAG_CONTAINER : 0) | (quotas.get(node) ? FLAG_QUOTA : 0);
    this.#history.describeDeletion(moment.timeLow, moment.timeHigh, extras.ttlMsOf(node), flags);
  }

  #dataAt(bytes: Uint8Array, start: number, length: number): DataBytes {
    const data = this.#data;
    data.bytes = bytes;
    data.start = start;
    data.length = length;
    return data;
  }

  #replaces(type: 'set' | 'deleted', node: number, path: PathBytes, data: DataBytes, moment: Moment): void {
    const { table } = this.#store;
    const row = table.rows.chunk(node);
    const at = table.rows.at(node);
    const previous = this.#previous;
    previous.length = row[at + f.DATA_LENGTH]!;
    const known =
      previous.length <= 0
        ? 0
        : this.#history.locateData(row[at + f.CHANGE]!, row[at + f.MZXID_EPOCH]!, row[at + f.MZXID_COUNTER]!);
    if (known < 0) {
      previous.bytes = table.recordBytes(node);
      previous.start = table.valueOffset(node);
    }
    this.#history.append(type, moment.epoch, moment.counter, path, data, previous, known);
    // A view of one slab would keep its whole region in memory.
    previous.bytes = NO_DATA.bytes;
  }

  /**
   * Links the znode to the newest change, which wrote its data, and fills in that change's stat.
   */
  #note(node: number): void {
    this.#store.table.rows.set(node, f.CHANGE, (this.#history.end - 1) | 0);
    this.#describe(node);
  }

  #describe(node: number): void {
    const { rows } = this.#store.table;
    const owner = rows.get(node, f.EXTRA) === 0 ? ZXID_ZERO : (this.#store.extras.owner(node) ?? ZXID_ZERO);
    this.#history.describe(rows.chunk(node), rows.at(node), owner);
    const { acls } = this.#store;
    if (acls.count !== 0) this.#history.describeAcls(acls.get(node), acls.get(rows.get(node, f.PARENT)));
  }
}
