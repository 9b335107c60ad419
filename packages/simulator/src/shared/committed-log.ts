import { endOf, prevOf, sameZxid, splitOperations, ZXID_ZERO, type Block, type Zxid } from '@zkl/consensus';
import {
  ChangeHistory,
  ChangeView,
  encodeResult,
  REGISTER_PARENT_PATH,
  REGISTER_PATH,
  ZnodeStateMachine,
  type Result,
} from '@zkl/state-machine';
import { HAS_WRITE_ID, KIND_MASK, KIND_TRANSACTION, type ChangeType, type WatchScope } from '@zkl/wire';
import { keyOf } from './zxid-key.ts';

/** A change of a znode in the committed log. Zxids are `epoch * 2^32 + counter`. */
export interface Change {
  readonly zxid: number;
  readonly type: ChangeType;
  readonly path: string;
  /** The znode's data after the change. Undefined for a deletion. */
  readonly data: string | null | undefined;
  /** The data before the change. Undefined for a creation. */
  readonly previous: string | null | undefined;
  readonly version: number;
  readonly czxid: number;
  /** The session that owns the znode; 0 for none. */
  readonly owner: number;
  /** Whether the leader made the change itself, in a transaction without a client's write id. */
  readonly isByLeader: boolean;
}

/** The state of a znode at some zxid. */
export interface Znode {
  readonly data: string | null;
  readonly version: number;
  readonly czxid: number;
  readonly mzxid: number;
  readonly owner: number;
}

/** The paths and the types of changes that a watch covers. */
export interface Scope {
  readonly path: string;
  readonly scope: WatchScope;
  readonly types: readonly ChangeType[];
}

/** The zxids at which a session was opened and ended. */
export interface SessionLifetime {
  readonly id: number;
  readonly timeoutMs: number;
  readonly openedAt: number;
  endedAt: number | undefined;
}

/** A committed block, with its results and the state digest after it. */
export interface AppliedBlock {
  readonly block: Block;
  readonly results: readonly Result[];
  readonly digest: string;
}

/**
 * The reference that replicas and client responses are compared with. It has its own state machine,
 * which applies each block when the first server does.
 */
export class CommittedLog {
  readonly changes: Change[] = [];
  readonly sessions = new Map<number, SessionLifetime>();
  readonly #history = new ChangeHistory({ changesMax: 20_000, bytesMax: 1 << 22 });
  readonly #view = new ChangeView();
  readonly #reference: ZnodeStateMachine;
  readonly #plant: (block: Block) => Block;
  readonly #blocks = new Map<number, AppliedBlock>();
  readonly #byPath = new Map<string, Change[]>();
  readonly #zxidsByValue = new Map<string, number>();
  #restored: { readonly key: number; readonly digest: string } | undefined;
  #position = 0;
  #last: Zxid = ZXID_ZERO;

  /** @param plant - Changes a block in the same way as the planted bugs do on all servers. */
  constructor(plant: (block: Block) => Block = (block) => block) {
    this.#plant = plant;
    this.#reference = new ZnodeStateMachine({ history: this.#history });
    for (const path of ['/', REGISTER_PARENT_PATH, REGISTER_PATH]) this.#recordInitialZnode(path);
  }

  /** The number of committed blocks. */
  get length(): number {
    return this.#blocks.size;
  }

  get level(): number {
    return this.#reference.rules.level;
  }

  get hasClusterUuid(): boolean {
    return this.#reference.rules.historyId !== undefined;
  }

  get lastZxid(): Zxid {
    return this.#last;
  }

  get last(): number {
    return keyOf(this.#last);
  }

  get paths(): Iterable<string> {
    return this.#byPath.keys();
  }

  /** Starts from the state of a restored backup instead of an empty one. Call it before `apply`. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#reference.restore(chunks);
    this.#last = this.#reference.appliedZxid;
    this.#position = this.#history.end;
    this.#restored = { key: this.last, digest: this.#reference.digest };
  }

  /** The digest of the state at the end of a block, or of the restored state. */
  digestAt(zxid: Zxid): string | undefined {
    return keyOf(zxid) === this.#restored?.key ? this.#restored.digest : this.blockAt(zxid)?.digest;
  }

  /** The committed log block that ends at this zxid. */
  blockAt(zxid: Zxid): AppliedBlock | undefined {
    return this.#blocks.get(keyOf(zxid));
  }

  /** The committed log block that holds the write with this zxid. */
  blockWith({ epoch, counter }: Zxid): AppliedBlock | undefined {
    for (let end = counter; end < counter + 1_000; end++) {
      const applied = this.blockAt({ epoch, counter: end });
      if (applied !== undefined) return applied.block.firstCounter <= counter ? applied : undefined;
    }
    return undefined;
  }

  /** Whether the zxid is zero or the end of a committed block. */
  isEnd(zxid: Zxid): boolean {
    return zxid.counter === 0 || this.digestAt(zxid) !== undefined;
  }

  /**
   * Applies the next block, and returns its results. Undefined if it does not follow the last one.
   */
  apply(block: Block): { readonly results: readonly Result[]; readonly ended: readonly SessionLifetime[] } | undefined {
    if (!sameZxid(prevOf(block), this.#last)) return undefined;
    const results = this.#reference.apply(this.#plant(block));
    this.#last = endOf(block);
    this.#blocks.set(this.last, { block, results, digest: this.#reference.digest });
    this.#readChanges(leaderTransactions(block));
    return { results, ended: this.#followSessions() };
  }

  /** The state of a znode at this zxid. Undefined if it does not exist then. */
  at(path: string, zxid: number): Znode | undefined {
    const changes = this.#byPath.get(path) ?? [];
    const change = changes[lastUpTo(changes, zxid)];
    if (change?.data === undefined) return undefined;
    const { data, version, czxid, owner } = change;
    return { data, version, czxid, owner, mzxid: change.zxid };
  }

  /** The sorted names of the children that the znode `path` had at this zxid. */
  childrenAt(path: string, zxid: number): string[] {
    const before = path === '/' ? '/' : `${path}/`;
    const names: string[] = [];
    for (const other of this.#byPath.keys()) {
      if (!other.startsWith(before) || other.length === before.length || other.includes('/', before.length)) continue;
      if (this.at(other, zxid) !== undefined) names.push(other.slice(before.length));
    }
    return names.sort();
  }

  /** All znodes that a watch with this scope would cover, as they were at this zxid. */
  allAt(scope: Scope, zxid: number): ReadonlyMap<string, Znode> {
    const found = new Map<string, Znode>();
    for (const path of this.#byPath.keys()) {
      const znode = isWithin(scope, path) ? this.at(path, zxid) : undefined;
      if (znode !== undefined) found.set(path, znode);
    }
    return found;
  }

  /**
   * The changes that a watch with this scope must report after one zxid and up to another, in
   * order.
   */
  between(scope: Scope, after: number, upTo: number): readonly Change[] {
    const found: Change[] = [];
    for (let at = lastUpTo(this.changes, after) + 1; at < this.changes.length; at++) {
      const change = this.changes[at]!;
      if (change.zxid > upTo) break;
      if (isDelivered(scope, change)) found.push(change);
    }
    return found;
  }

  /** The zxid of the first write of this value, to any znode. */
  zxidOfValue(value: string): number | undefined {
    return this.#zxidsByValue.get(value);
  }

  /** The changes that the write at this zxid made. */
  changesAt(zxid: number): readonly Change[] {
    return this.between({ path: '/', scope: 'subtree', types: [] }, zxid - 1, zxid);
  }

  /** Records a znode that exists before the first write. */
  #recordInitialZnode(path: string): void {
    const found = this.#reference.get(path);
    if (found.kind !== 'node') return;
    const { version } = found.stat;
    const first: Change = {
      zxid: 0,
      type: 'created',
      path,
      data: textOf(found.data),
      previous: undefined,
      version,
      czxid: 0,
      owner: 0,
      isByLeader: false,
    };
    this.#byPath.set(path, [first]);
  }

  #readChanges(leaderTransactions: ReadonlySet<number>): void {
    const { end } = this.#history;
    for (; this.#position < end; this.#position++) {
      if (!this.#history.read(this.#position, this.#view)) continue;
      const { type, path, stat } = this.#view;
      const change: Change = {
        zxid: keyOf(this.#view.zxid),
        type,
        path,
        data: type === 'deleted' ? undefined : textOf(this.#view.data),
        previous: type === 'created' ? undefined : textOf(this.#view.previousData),
        version: stat.version,
        czxid: keyOf(stat.czxid),
        owner: keyOf(stat.ephemeralOwner),
        isByLeader: leaderTransactions.has(keyOf(this.#view.zxid)),
      };
      this.changes.push(change);
      if (typeof change.data === 'string' && !this.#zxidsByValue.has(change.data))
        this.#zxidsByValue.set(change.data, change.zxid);
      const ofPath = this.#byPath.get(path);
      if (ofPath === undefined) this.#byPath.set(path, [change]);
      else ofPath.push(change);
    }
  }

  #followSessions(): readonly SessionLifetime[] {
    const open = new Set<number>();
    for (const { id, timeoutMs } of this.#reference.sessions()) {
      const key = keyOf(id);
      open.add(key);
      if (!this.sessions.has(key)) this.sessions.set(key, { id: key, timeoutMs, openedAt: key, endedAt: undefined });
    }
    const ended: SessionLifetime[] = [];
    for (const life of this.sessions.values()) {
      if (life.endedAt !== undefined || open.has(life.id)) continue;
      life.endedAt = this.last;
      ended.push(life);
    }
    return ended;
  }
}

/** The zxids of the transactions in a block that have no write id. */
function leaderTransactions({ epoch, firstCounter, payload }: Block): ReadonlySet<number> {
  const own = new Set<number>();
  splitOperations(payload).forEach((operation, i) => {
    const tag = operation[0]!;
    const isOwn = (tag & KIND_MASK) === KIND_TRANSACTION && (tag & HAS_WRITE_ID) === 0;
    if (isOwn) own.add(keyOf({ epoch, counter: firstCounter + i }));
  });
  return own;
}

/** Whether a watch delivers a change. A watch of children ignores changes of the parent's data. */
function isDelivered(scope: Scope, { type, path }: Change): boolean {
  if (scope.types.length > 0 && !scope.types.includes(type)) return false;
  if (scope.scope === 'children' && path === scope.path && type === 'set') return false;
  return isWithin(scope, path);
}

/** Whether a watch with this path and scope covers the path `other`. */
function isWithin({ path, scope }: Scope, other: string): boolean {
  if (other === path) return true;
  const before = path === '/' ? '/' : `${path}/`;
  if (scope === 'node' || !other.startsWith(before)) return false;
  return scope === 'subtree' || !other.includes('/', before.length);
}

/** The index of the last change at or before a zxid; -1 for none. */
function lastUpTo(changes: readonly Change[], zxid: number): number {
  let low = 0;
  let high = changes.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (changes[middle]!.zxid <= zxid) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

export function textOf(data: Uint8Array | null): string | null {
  return data === null ? null : Buffer.from(data).toString('utf8');
}

/** Compares results by their encoded bytes, which is what clients receive. */
export function sameResults(a: readonly Result[], b: readonly Result[]): boolean {
  return a.length === b.length && a.every((result, index) => sameBytes(encodeResult(result), encodeResult(b[index]!)));
}

/** Node.js 26.15 can abort in `Buffer.compare`, when V8 deoptimizes its caller during the call. */
function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, index) => byte === b[index]);
}
