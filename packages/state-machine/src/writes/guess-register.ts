import { type ErrorCode, type Name, nameHash, utf8Length, writeUtf8, ZXID_ZERO } from '@zkl/wire';
import { REGISTER_PARENT_PATH, REGISTER_PATH } from '../limits.ts';
import type { RegisterAnswer } from '../read-result-types.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import type { Moment } from '../store/write-stamps.ts';
import type { ColumnStore } from '../store/column-store.ts';
import type { PathBytes } from '../history/change-history.ts';
import type { ChangeRecorder } from '../history/change-recorder.ts';

const NO_BYTES = new Uint8Array(0);
const REGISTER_PARENT = pathBytes(REGISTER_PARENT_PATH);
const REGISTER = pathBytes(REGISTER_PATH);

/**
 * The register: one value that is stored in an ordinary znode, plus counters of guesses and hits.
 */
export class Register {
  guesses = 0;
  hits = 0;
  readonly #store: ColumnStore;
  readonly #parentName: Name;
  readonly #name: Name;

  constructor(store: ColumnStore, seed: number) {
    this.#store = store;
    this.#parentName = lastComponent(REGISTER_PARENT_PATH, seed);
    this.#name = lastComponent(REGISTER_PATH, seed);
  }

  /**
   * Replaces the value, creating the znodes on the first write. Returns the new version or an
   * error.
   */
  write(
    bytes: Uint8Array,
    start: number,
    length: number,
    moment: Moment,
    recorder: ChangeRecorder | undefined,
  ): number | ErrorCode {
    const store = this.#store;
    const known = store.child(store.root, this.#parentName);
    const node = known === NO_SLOT ? NO_SLOT : store.child(known, this.#name);
    const refusal = this.#refusal(known, node, length);
    if (refusal !== undefined) return refusal;
    if (node !== NO_SLOT) {
      recorder?.beforeSet(node, REGISTER, bytes, start, length, moment);
      store.setData(node, bytes, start, length, moment);
      recorder?.set(node);
    } else {
      const parent = known === NO_SLOT ? this.#makeParent(moment, recorder) : known;
      const made = store.insert(parent, this.#name, bytes, start, length, moment);
      recorder?.created(made, REGISTER, bytes, start, length, moment);
    }
    return this.version();
  }

  #makeParent(moment: Moment, recorder: ChangeRecorder | undefined): number {
    const { root } = this.#store;
    const parent = this.#store.insert(root, this.#parentName, NO_BYTES, 0, -1, moment);
    recorder?.created(parent, REGISTER_PARENT, NO_BYTES, 0, -1, moment);
    return parent;
  }

  /**
   * Returns why the write must fail, if so: a quota may apply, or a client may have made the parent
   * ephemeral.
   */
  #refusal(parent: number, node: number, length: number): ErrorCode | undefined {
    const store = this.#store;
    const { quotas } = store;
    if (node !== NO_SLOT) {
      return quotas.exceeds(node, 0, length - store.dataLength(node)) ? 'QUOTA_EXCEEDED' : undefined;
    }
    if (parent === NO_SLOT) return quotas.exceeds(store.root, 2, length) ? 'QUOTA_EXCEEDED' : undefined;
    if (store.isEphemeral(parent)) return 'NO_CHILDREN_FOR_EPHEMERALS';
    return quotas.exceeds(parent, 1, length) ? 'QUOTA_EXCEEDED' : undefined;
  }

  /** Returns whether the register holds these bytes, and counts the guess. */
  guess(bytes: Uint8Array, start: number, length: number): boolean {
    const node = this.#find();
    const matched = node !== NO_SLOT && this.#store.hasData(node, bytes, start, length);
    this.guesses++;
    if (matched) this.hits++;
    return matched;
  }

  /** Returns the register's version: 1 after the first write, and 0 while it has no value. */
  version(): number {
    const node = this.#find();
    return node === NO_SLOT ? 0 : (this.#store.version(node) + 1) >>> 0;
  }

  read(): RegisterAnswer {
    const { guesses, hits } = this;
    const node = this.#find();
    if (node === NO_SLOT) return { value: undefined, version: 0, mzxid: ZXID_ZERO, guesses, hits };
    const value = this.#store.data(node) ?? undefined;
    return { value, version: this.version(), mzxid: this.#store.stat(node).mzxid, guesses, hits };
  }

  #find(): number {
    const parent = this.#store.child(this.#store.root, this.#parentName);
    return parent === NO_SLOT ? NO_SLOT : this.#store.child(parent, this.#name);
  }
}

function lastComponent(path: string, seed: number): Name {
  const { bytes } = pathBytes(path.slice(path.lastIndexOf('/') + 1));
  return { bytes, start: 0, end: bytes.length, hash: nameHash(bytes, 0, bytes.length, seed) };
}

function pathBytes(path: string): PathBytes {
  const bytes = new Uint8Array(utf8Length(path));
  return { bytes, start: 0, end: writeUtf8(path, bytes, 0) };
}
