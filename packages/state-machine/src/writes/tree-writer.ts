import {
  countCodePoints,
  createsParents,
  isEphemeralMode,
  MODE_CONTAINER,
  MODE_EPHEMERAL,
  MODE_PERSISTENT,
  MODE_TTL,
  nameHashStep,
  PARENTS_DEPTH_MAX,
  PATH_BYTES_MAX,
  PathScanner,
  PERMISSION_ADMIN,
  PERMISSION_CREATE,
  PERMISSION_DELETE,
  PERMISSION_WRITE,
  readUtf8,
  TTL_MS_MAX,
  type CommandReader,
  type ErrorCode,
  type ErrorResult,
  type Name,
  type OperationResult,
  type Result,
  type Zxid,
} from '@zkl/wire';
import { KIND_CREATE_WITH_CONTAINERS, LEVEL_OF_IMPLICIT_CONTAINERS, LEVEL_OF_LASTING_VALUES } from '@zkl/wire/internal';
import { isAssignment, WORKERS } from '../partition-assignment-mark.ts';
import { PathBuilder, type ChangeRecorder } from '../history/change-recorder.ts';
import type { StoredAcl } from '../store/acl-table.ts';
import type { ColumnStore } from '../store/column-store.ts';
import type { StateLimits } from '../limits.ts';
import { ORIGIN_EXPLICIT, ORIGIN_IMPLICIT, ORIGIN_UNKNOWN } from '../store/znode-lifetimes.ts';
import { highWord, lowWord } from '../store/node-fields.ts';
import { copyBytes } from '../store/node-table.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import type { Moment } from '../store/write-stamps.ts';
import type { AclGuard } from './acl-guard.ts';
import type { Rules } from './cluster-rules.ts';

/** The number of digits in a sequential znode's suffix, which is formatted like `%010d`. */
const SUFFIX_DIGITS = 10;
export const ANY_VERSION = -1;
/** The data length that represents null data. */
const NULL_DATA = -1;

/** The result of a write to the tree, whether it runs alone or in a transaction. */
type TreeResult = Extract<OperationResult, Result>;

/**
 * Validates and applies creates, sets and deletes. The order of its checks determines which error a
 * client gets.
 */
export class TreeWriter {
  /** Checks ACLs while a ZooKeeper client's write is applied. ACLs do not apply to other writes. */
  guard: AclGuard | undefined;
  /** Whether the write that is being applied may delete no znode that has a quota. */
  keepsQuotas = false;
  readonly #store: ColumnStore;
  readonly #rules: Rules;
  readonly #limits: StateLimits;
  readonly #scanner: PathScanner;
  readonly #pathBuilder: PathBuilder;
  readonly #recorder: ChangeRecorder | undefined;
  readonly #name: Name = { bytes: new Uint8Array(0), start: 0, end: 0, hash: 0 };
  /** A buffer for the full path of a sequential znode, including its suffix. */
  readonly #sequentialPath = new Uint8Array(PATH_BYTES_MAX + SUFFIX_DIGITS);
  /** The path of the znode that is being written. The object is reused to avoid allocations. */
  readonly #path = { bytes: this.#sequentialPath, start: 0, end: 0 };

  constructor(store: ColumnStore, rules: Rules, seed: number, recorder: ChangeRecorder | undefined) {
    this.#store = store;
    this.#rules = rules;
    this.#limits = rules.limits;
    this.#scanner = new PathScanner(seed);
    this.#pathBuilder = new PathBuilder(store);
    this.#recorder = recorder;
  }

  /** The maximum length of the path of a write at the current feature level. */
  get pathBytesMax(): number {
    return this.#rules.pathBytesMax;
  }

  /**
   * Creates a znode. The checks run in this order: flags and TTL, path, size, parent, its ACL,
   * suffix, NODE_EXISTS, NO_CHILDREN_FOR_EPHEMERALS, quota.
   */
  create(reader: CommandReader, moment: Moment, sessionEpoch: number, sessionCounter: number): TreeResult {
    const { bytes, dataLength, mode } = reader;
    const name = this.#name;
    if (mode !== MODE_PERSISTENT || reader.ifAbsent) {
      if (!hasAllowedFlags(reader, sessionCounter)) return this.refuse('BAD_ARGUMENTS', reader, moment);
    }
    if (!this.#scanner.scan(bytes, reader.pathStart, reader.pathEnd, reader.sequential, this.pathBytesMax)) {
      return this.#badPath(reader, moment);
    }
    if (dataLength > this.#limits.valueBytesMax) return this.refuse('VALUE_TOO_LARGE', reader, moment);
    const last = this.#scanner.count - 1;
    if (last < 0) {
      return reader.ifAbsent ? this.#found(this.#store.root, '/', moment) : this.refuse('NODE_EXISTS', reader, moment);
    }
    let parent: number | ErrorCode = this.#walk(bytes, last);
    if (parent === NO_SLOT) parent = createsParents(reader.kind) ? this.#createParents(reader, moment) : 'NO_NODE';
    if (typeof parent !== 'number') return this.refuse(parent, reader, moment);
    if (this.denies(parent, PERMISSION_CREATE)) return this.refuse('NO_AUTH', reader, moment);
    this.#scanner.component(last, bytes, name);
    let pathStart = reader.pathStart;
    if (reader.sequential) {
      this.#buildSequentialPath(reader, this.#store.creates(parent));
      pathStart = 0;
    }
    const path = readUtf8(name.bytes, pathStart, name.end);
    const existing = this.#store.child(parent, name);
    if (existing !== NO_SLOT) {
      if (!reader.ifAbsent) return errorAt(moment, 'NODE_EXISTS', path);
      const isKept = mode === MODE_PERSISTENT && this.#store.extras.isImplicit(existing);
      return isKept ? this.#keep(existing, path, reader, moment) : this.#found(existing, path, moment);
    }
    const refusal = this.#refusalBelow(parent, 1, dataLength);
    if (refusal !== undefined) return errorAt(moment, refusal, path);
    const node = this.#store.insert(parent, name, bytes, reader.dataStart, dataLength, moment);
    if (mode !== MODE_PERSISTENT) this.#setMode(node, reader, sessionEpoch, sessionCounter);
    if (reader.aclEnd !== 0) this.#store.acls.set(node, this.#aclOf(reader));
    this.#recorder?.created(
      node,
      this.#at(name.bytes, pathStart, name.end),
      bytes,
      reader.dataStart,
      dataLength,
      moment,
    );
    return { kind: 'created', zxid: zxidOf(moment), path, stat: this.#store.stat(node), created: true };
  }

  /**
   * Creates the missing ancestors of the path that was scanned last, and returns the innermost. The
   * checks cover the znode itself too, so its create cannot fail afterwards and leave them behind.
   */
  #createParents(reader: CommandReader, moment: Moment): number | ErrorCode {
    const { bytes, pathStart } = reader;
    const store = this.#store;
    const scanner = this.#scanner;
    const name = this.#name;
    let parent = store.root;
    let depth = 0;
    for (; ; depth++) {
      scanner.component(depth, bytes, name);
      const child = store.child(parent, name);
      if (child === NO_SLOT) break;
      parent = child;
    }
    if (depth < reader.requiredDepth) return 'NO_NODE';
    if (scanner.count > PARENTS_DEPTH_MAX) return 'TOO_MANY_NODES';
    const refusal = this.#refusalBelow(parent, scanner.count - depth, reader.dataLength);
    if (refusal !== undefined) return refusal;
    for (; depth < scanner.count - 1; depth++) {
      scanner.component(depth, bytes, name);
      parent = store.insert(parent, name, bytes, 0, NULL_DATA, moment);
      if (reader.kind === KIND_CREATE_WITH_CONTAINERS) store.extras.setContainer(parent, ORIGIN_IMPLICIT);
      this.#recorder?.created(parent, this.#at(bytes, pathStart, name.end), bytes, 0, NULL_DATA, moment);
    }
    return parent;
  }

  /**
   * Sets the znode as `setNode` does, or creates it with its missing ancestors. The caller expects
   * the value to last, so a znode that would vanish with it is refused.
   */
  put(reader: CommandReader, moment: Moment): number | TreeResult {
    const node = this.#findForSet(reader, moment);
    if (typeof node !== 'number') return node.code === 'NO_NODE' ? this.create(reader, moment, 0, 0) : node;
    const mode = this.#store.extras.mode(node);
    if ((mode === MODE_EPHEMERAL || mode === MODE_TTL) && this.#keepsValues)
      return this.refuse('NODE_EXISTS', reader, moment);
    return this.#replaceData(node, reader, moment);
  }

  get #keepsValues(): boolean {
    return this.#rules.current.level >= LEVEL_OF_LASTING_VALUES;
  }

  /** Sets a znode that has this TTL. Otherwise it is a create, which refuses any other znode. */
  putWithTtl(reader: CommandReader, moment: Moment): number | TreeResult {
    const node = this.find(reader.bytes, reader.pathStart, reader.pathEnd) ?? NO_SLOT;
    const isRenewal = node !== NO_SLOT && reader.ttlMs > 0 && this.#store.extras.ttlMsOf(node) === reader.ttlMs;
    return isRenewal ? this.setNode(reader, moment) : this.create(reader, moment, 0, 0);
  }

  /** Whether the znode's ACL denies this permission to the write that is being applied. */
  denies(node: number, permission: number): boolean {
    return this.guard !== undefined && !this.guard.allows(node, permission);
  }

  #aclOf({ bytes, aclStart, aclEnd }: CommandReader): StoredAcl | undefined {
    return this.#store.acls.internEncoded(bytes, aclStart, aclEnd);
  }

  /**
   * Replaces a znode's ACL. As in ZooKeeper, this changes no zxid of the znode and triggers no
   * watch.
   */
  setAcl(reader: CommandReader, moment: Moment): TreeResult {
    const node = this.find(reader.bytes, reader.pathStart, reader.pathEnd);
    if (node === undefined) return this.#badPath(reader, moment);
    if (node === NO_SLOT) return this.refuse('NO_NODE', reader, moment);
    if (this.denies(node, PERMISSION_ADMIN)) return this.refuse('NO_AUTH', reader, moment);
    const { expectedVersion } = reader;
    if (expectedVersion !== ANY_VERSION && expectedVersion !== this.#store.stat(node).aversion)
      return this.refuse('BAD_VERSION', reader, moment);
    this.#store.setAcl(node, this.#aclOf(reader));
    return this.resultOfSet(node, moment);
  }

  /** Why `count` znodes with this much data may not be created below `parent`. */
  #refusalBelow(parent: number, count: number, dataLength: number): ErrorCode | undefined {
    const store = this.#store;
    if (store.isEphemeral(parent)) return 'NO_CHILDREN_FOR_EPHEMERALS';
    return store.quotas.exceeds(parent, count, Math.max(0, dataLength)) ? 'QUOTA_EXCEEDED' : undefined;
  }

  #setMode(node: number, { mode, ttlMs }: CommandReader, sessionEpoch: number, sessionCounter: number): void {
    if (isEphemeralMode(mode)) this.#store.extras.setMode(node, MODE_EPHEMERAL, sessionEpoch, sessionCounter);
    else if (mode === MODE_CONTAINER)
      this.#store.extras.setMode(node, MODE_CONTAINER, this.#keepsValues ? ORIGIN_EXPLICIT : ORIGIN_UNKNOWN, 0);
    else if (mode >= MODE_TTL) this.#store.extras.setMode(node, MODE_TTL, lowWord(ttlMs), highWord(ttlMs));
  }

  /** Marks containers that the current transaction has just created. */
  markImplicit(containers: readonly number[]): void {
    if (this.#rules.current.level < LEVEL_OF_IMPLICIT_CONTAINERS) return;
    for (const node of containers) this.#store.extras.setContainer(node, ORIGIN_IMPLICIT);
  }

  /**
   * Makes a container of unknown origin persistent if a caller has set its value, because it may be
   * a recipe's path. Called after a set, and, for a value that was set before the feature level
   * rose, when the last child is removed. Only then can the cleanup choose the container.
   */
  #keepSetValue(node: number): void {
    const store = this.#store;
    if (store.extras.originOf(node) !== ORIGIN_UNKNOWN || !this.#keepsValues) return;
    if (store.version(node) === 0 || store.dataLength(node) === 0) return;
    if (store.name(node) !== WORKERS || !isAssignment(store.data(node))) store.makePersistent(node);
  }

  /**
   * Applies a create with `ifAbsent` to an implicit container, which no user has given a value.
   * Keeping it without the create's value would prevent every later attempt to initialize it.
   */
  #keep(node: number, path: string, reader: CommandReader, moment: Moment): TreeResult {
    if (reader.dataLength === NULL_DATA) {
      this.#store.keep(node);
      return this.#found(node, path, moment);
    }
    const set = this.setNode(reader, moment);
    if (typeof set !== 'number') return set;
    return { kind: 'created', zxid: zxidOf(moment), path, stat: this.#store.stat(node), created: true };
  }

  #found(node: number, path: string, moment: Moment): TreeResult {
    return { kind: 'created', zxid: zxidOf(moment), path, stat: this.#store.stat(node), created: false };
  }

  /** Builds the full path of a sequential znode, and points `#name` at its last component. */
  #buildSequentialPath(reader: CommandReader, counter: number): void {
    const name = this.#name;
    const sequentialPath = this.#sequentialPath;
    const prefixLength = reader.pathEnd - reader.pathStart;
    copyBytes(reader.bytes, reader.pathStart, prefixLength, sequentialPath, 0);
    const end = prefixLength + SUFFIX_DIGITS;
    for (let at = end - 1, rest = counter; at >= prefixLength; at--, rest = Math.floor(rest / 10)) {
      sequentialPath[at] = 0x30 + (rest % 10);
    }
    for (let at = prefixLength; at < end; at++) name.hash = nameHashStep(name.hash, sequentialPath[at]!);
    name.bytes = sequentialPath;
    name.start -= reader.pathStart;
    name.end = end;
  }

  set(reader: CommandReader, moment: Moment): TreeResult {
    const node = this.setNode(reader, moment);
    return typeof node === 'number' ? this.resultOfSet(node, moment) : node;
  }

  /** Builds the result of a successful set from the znode's current stat. */
  resultOfSet(node: number, moment: Moment): TreeResult {
    return { kind: 'set', zxid: zxidOf(moment), stat: this.#store.stat(node) };
  }

  /** Like `set`, but returns the znode's slot, so that the result is built only if it is needed. */
  setNode(reader: CommandReader, moment: Moment): number | ErrorResult {
    const node = this.#findForSet(reader, moment);
    return typeof node === 'number' ? this.#replaceData(node, reader, moment) : node;
  }

  #findForSet(reader: CommandReader, moment: Moment): number | ErrorResult {
    const { bytes, dataLength } = reader;
    if (!this.#scanner.scan(bytes, reader.pathStart, reader.pathEnd, false, this.pathBytesMax))
      return this.#badPath(reader, moment);
    if (dataLength > this.#limits.valueBytesMax) return this.refuse('VALUE_TOO_LARGE', reader, moment);
    const node = this.#walk(bytes, this.#scanner.count);
    if (node === NO_SLOT) return this.refuse('NO_NODE', reader, moment);
    if (this.denies(node, PERMISSION_WRITE)) return this.refuse('NO_AUTH', reader, moment);
    return this.#hasVersion(node, reader.expectedVersion) ? node : this.refuse('BAD_VERSION', reader, moment);
  }

  #replaceData(node: number, reader: CommandReader, moment: Moment): number | ErrorResult {
    const { bytes, dataStart, dataLength } = reader;
    const store = this.#store;
    if (store.quotas.count !== 0 && store.quotas.exceeds(node, 0, Math.max(0, dataLength) - store.dataLength(node))) {
      return this.refuse('QUOTA_EXCEEDED', reader, moment);
    }
    const recorder = this.#recorder;
    recorder?.beforeSet(node, this.#at(bytes, reader.pathStart, reader.pathEnd), bytes, dataStart, dataLength, moment);
    store.setData(node, bytes, dataStart, dataLength, moment);
    // The kind must be final, because the history archives only the changes of persistent znodes.
    this.#keepSetValue(node);
    recorder?.set(node);
    return node;
  }

  /** Deletes a znode. BAD_VERSION takes precedence over NOT_EMPTY. */
  delete(reader: CommandReader, moment: Moment): TreeResult {
    const node = this.#findForRemoval(reader, moment);
    if (typeof node !== 'number') return node;
    if (this.#store.childCount(node) !== 0) return this.refuse('NOT_EMPTY', reader, moment);
    if (this.#isProtected(node)) return this.refuse('NO_AUTH', reader, moment);
    this.#recorder?.beforeRemove(node, this.#at(reader.bytes, reader.pathStart, reader.pathEnd), moment);
    this.#remove(node, moment);
    return { kind: 'deleted', zxid: zxidOf(moment) };
  }

  /**
   * Deletes a subtree, children first. Deletes nothing if it exceeds the znode limit or `bytesMax`.
   */
  deleteRecursive(reader: CommandReader, moment: Moment, bytesMax: number): TreeResult {
    const top = this.#findForRemoval(reader, moment);
    if (typeof top !== 'number') return top;
    // TOO_MANY_NODES would advise deleting the subtree in parts, which could not be finished.
    if (this.#isProtected(top)) return this.refuse('NO_AUTH', reader, moment);
    const nodes = this.#store.subtree(top, this.#limits.recursiveNodesMax);
    const isTooMuch = nodes === undefined || (bytesMax !== Infinity && this.#dataBytes(nodes) > bytesMax);
    if (isTooMuch) return this.refuse('TOO_MANY_NODES', reader, moment);
    if (nodes.some((node) => this.#isProtected(node))) return this.refuse('NO_AUTH', reader, moment);
    for (let i = nodes.length - 1; i >= 0; i--) this.removeNode(nodes[i]!, moment);
    return { kind: 'deletedRecursive', zxid: zxidOf(moment), count: nodes.length };
  }

  #isProtected(node: number): boolean {
    return this.keepsQuotas && this.#store.quotas.get(node) !== undefined;
  }

  #dataBytes(nodes: readonly number[]): number {
    return nodes.reduce((sum, node) => sum + this.#store.dataLength(node), 0);
  }

  #findForRemoval(reader: CommandReader, moment: Moment): number | ErrorResult {
    const { bytes } = reader;
    if (!this.#scanner.scan(bytes, reader.pathStart, reader.pathEnd, false, this.pathBytesMax))
      return this.#badPath(reader, moment);
    const last = this.#scanner.count - 1;
    if (last < 0) return this.refuse('BAD_ARGUMENTS', reader, moment);
    const parent = this.#walk(bytes, last);
    if (parent === NO_SLOT) return this.refuse('NO_NODE', reader, moment);
    // As in ZooKeeper, a client without this permission does not learn whether the znode exists.
    if (this.denies(parent, PERMISSION_DELETE)) return this.refuse('NO_AUTH', reader, moment);
    this.#scanner.component(last, bytes, this.#name);
    const node = this.#store.child(parent, this.#name);
    if (node === NO_SLOT) return this.refuse('NO_NODE', reader, moment);
    return this.#hasVersion(node, reader.expectedVersion) ? node : this.refuse('BAD_VERSION', reader, moment);
  }

  /** Removes a childless znode without any check, and records the change. */
  removeNode(node: number, moment: Moment): void {
    if (this.#recorder !== undefined) this.#recorder.beforeRemove(node, this.#pathBuilder.build(node), moment);
    this.#remove(node, moment);
  }

  #remove(node: number, moment: Moment): void {
    const parent = this.#store.parentOf(node);
    this.#store.remove(node, moment);
    if (this.#store.childCount(parent) === 0) this.#keepSetValue(parent);
  }

  /**
   * Returns the slot of the znode at a path, NO_SLOT if it is missing, or undefined for an invalid
   * path.
   */
  find(bytes: Uint8Array, start: number, end: number): number | undefined {
    if (!this.#scanner.scan(bytes, start, end, false, this.pathBytesMax)) return undefined;
    return this.#walk(bytes, this.#scanner.count);
  }

  #hasVersion(node: number, expected: number): boolean {
    return expected === ANY_VERSION || expected === this.#store.version(node);
  }

  /** Returns the znode at the first `count` components of the last scanned path, or NO_SLOT. */
  #walk(bytes: Uint8Array, count: number): number {
    let node = this.#store.root;
    for (let i = 0; i < count && node !== NO_SLOT; i++) {
      this.#scanner.component(i, bytes, this.#name);
      node = this.#store.child(node, this.#name);
    }
    return node;
  }

  #at(bytes: Uint8Array, start: number, end: number): { bytes: Uint8Array; start: number; end: number } {
    const path = this.#path as { bytes: Uint8Array; start: number; end: number };
    path.bytes = bytes;
    path.start = start;
    path.end = end;
    return path;
  }

  #badPath(reader: CommandReader, moment: Moment): ErrorResult {
    const isText = countCodePoints(reader.bytes, reader.pathStart, reader.pathEnd) >= 0;
    return isText ? this.refuse('BAD_ARGUMENTS', reader, moment) : errorAt(moment, 'MARSHALLING_ERROR');
  }

  /**
   * Builds an error result with the command's path, unless that is too long or is not valid UTF-8.
   */
  refuse(code: ErrorCode, reader: CommandReader, moment: Moment): ErrorResult {
    const { hasPath, bytes, pathStart, pathEnd } = reader;
    const isShown = hasPath && pathEnd - pathStart <= this.pathBytesMax;
    const isText = isShown && countCodePoints(bytes, pathStart, pathEnd) >= 0;
    return errorAt(moment, code, isText ? readUtf8(bytes, pathStart, pathEnd) : undefined);
  }
}

/**
 * Whether a create's flags are valid: an ephemeral znode needs a session, a TTL must be in range,
 * and `ifAbsent` cannot be combined with a sequential name.
 */
function hasAllowedFlags({ mode, ttlMs, ifAbsent, sequential }: CommandReader, sessionCounter: number): boolean {
  if (ifAbsent && sequential) return false;
  if (isEphemeralMode(mode)) return sessionCounter !== 0;
  return mode < MODE_TTL || (ttlMs >= 1 && ttlMs <= TTL_MS_MAX);
}

export function errorAt(moment: Moment, code: ErrorCode, path?: string): ErrorResult {
  return { kind: 'error', zxid: zxidOf(moment), code, path };
}

export function zxidOf(moment: Moment): Zxid {
  return { epoch: moment.epoch, counter: moment.counter };
}
