import type {
  CallOptions,
  ChildrenOptions,
  ConditionalWriteOptions,
  CreateOptions,
  DataInput,
  PutOptions,
  ReadCallOptions,
} from './call-options.ts';
import type { GetOptions, HistoryOptions, ZnodeHistory } from './znode-history.ts';
import type { Mirror, MirrorOptions } from './mirror.ts';
import type { MultiReadItem, MultiReadResult } from './multi-read.ts';
import type {
  Child,
  ChildrenPage,
  CountResult,
  CreateResult,
  DeleteRecursiveResult,
  GetResult,
  PutResult,
  Quota,
  QuotaResult,
  SetResult,
  Stat,
  WriteResult,
} from './results.ts';
import type { Transaction } from './transaction.ts';
import type { Watch, WatchOptions } from './watch.ts';

/**
 * The untyped znode calls of clients and sessions. In addition to the errors listed here, every
 * call can fail with the common errors: see {@link Client}.
 */
export interface ZnodeCalls {
  /**
   * Creates a znode. Resolves when the write is committed.
   *
   * @param path - An absolute path. With `sequential` it is a prefix, which may end with `/`.
   * @param data - Default: null, which is distinct from empty data.
   * @throws {@link ZklError} `NODE_EXISTS`, `NO_NODE` (the parent does not exist: see `parents`),
   *   `BAD_ARGUMENTS`, `VALUE_TOO_LARGE`, and the common errors.
   */
  create(path: string, data?: DataInput, options?: CreateOptions): Promise<CreateResult>;
  /**
   * Reads the data and stat of a znode. With `at`, reads them as they were at an earlier zxid.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_ARGUMENTS`, `HISTORY_GONE` (`at` is older than the
   *   servers' change history), and the common errors.
   */
  get(path: string, options?: GetOptions): Promise<GetResult>;
  /**
   * Reads the earlier versions of a znode, newest first, from the servers' change history. This is
   * the in-memory buffer from which watches resume (`limits.historyChangesMax`). A recently
   * restarted server has a shorter change history; the client then asks the other servers. To
   * restore an earlier value, write it with `set`. A path that never existed has no versions.
   *
   * @throws {@link ZklError} `BAD_ARGUMENTS` and
   *   the common errors.
   *
   * @example
   * ```ts
   * import { createClient } from '@zkl/client-sdk';
   *
   * await using client = createClient('zkl://127.0.0.1:7001');
   * const { versions } = await client.history('/config');
   * for (const each of versions) console.log(each.zxid, each.stat?.version, each.text());
   * const before = versions[1];
   * if (before?.stat) await client.set('/config', before.data);
   * ```
   */
  history(path: string, options?: HistoryOptions): Promise<ZnodeHistory>;
  /**
   * Replaces the data of a znode. Resolves when the write is committed.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_VERSION`, `BAD_ARGUMENTS`, `VALUE_TOO_LARGE`, and the
   *   common errors.
   */
  set(path: string, data: DataInput, options?: ConditionalWriteOptions): Promise<SetResult>;
  /**
   * Sets the data of a znode, or creates it as a persistent znode with its missing parents. It is
   * one atomic write, and needs only `write` at `path`. With `ttlMs`, it creates or renews a TTL
   * znode instead, as a heartbeat needs. Without it, an ephemeral or TTL znode is refused, because
   * the value would vanish with it: update one with `set`.
   *
   * @throws {@link ZklError} `NO_NODE` (an ancestor above the caller's grant does not exist),
   *   `NO_CHILDREN_FOR_EPHEMERALS`, `BAD_ARGUMENTS`, `VALUE_TOO_LARGE`,
   *   `NODE_EXISTS` (the znode is of another kind), `UNIMPLEMENTED` (`ttlMs` below feature
   *   level 8), and the common errors.
   */
  put(path: string, data: DataInput, options?: PutOptions): Promise<PutResult>;
  /**
   * Deletes a znode that has no children. Resolves when the write is committed.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_VERSION`, `NOT_EMPTY`, `BAD_ARGUMENTS`, and the common
   *   errors.
   */
  delete(path: string, options?: ConditionalWriteOptions): Promise<WriteResult>;
  /** Reads the stat of a znode. Resolves with undefined if the znode does not exist. */
  exists(path: string, options?: ReadCallOptions): Promise<Stat | undefined>;
  /**
   * Iterates all children, sorted by the UTF-8 bytes of their names, and fetches them in pages.
   * Each page is consistent, and no page is older than the previous one. Children that are created
   * or deleted during the iteration may be missed. `timeoutMs` applies to each page.
   *
   * @throws {@link ZklError} `NO_NODE` (also if the parent is deleted during the iteration), and
   *   the common errors.
   */
  children(path: string, options?: ChildrenOptions): AsyncIterable<Child>;
  /** Reads one page of {@link Calls.children}. */
  listChildren(path: string, options?: ChildrenOptions): Promise<ChildrenPage>;
  /**
   * Deletes a znode and all its descendants atomically, at one zxid. `mzxid` and `version` apply
   * to the znode at `path`.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_VERSION`, `TOO_MANY_NODES` (more than 100,000 by
   *   default), `NO_AUTH` (also without `admin`, if one of the znodes has a quota), and the common
   *   errors.
   */
  deleteRecursive(path: string, options?: ConditionalWriteOptions): Promise<DeleteRecursiveResult>;
  /**
   * Counts the descendants of a znode.
   *
   * @throws {@link ZklError} `NO_NODE`, and the common errors.
   */
  count(path: string, options?: ReadCallOptions): Promise<CountResult>;
  /**
   * Reads the quota of a subtree and its current usage.
   *
   * @throws {@link ZklError} `NO_NODE`, and the common errors.
   */
  quota(path: string, options?: ReadCallOptions): Promise<QuotaResult>;
  /**
   * Sets the quota of a subtree; null removes it. Writes that would exceed a hard limit reject with
   * `QUOTA_EXCEEDED`. If a soft limit is exceeded, the servers log a warning.
   *
   * Under a policy, a quota makes a container persistent, and an ephemeral or TTL znode is refused
   * with `BAD_ARGUMENTS`.
   */
  setQuota(path: string, quota: Quota | null, options?: CallOptions): Promise<WriteResult>;
  /** Starts building a {@link Transaction}. Nothing is sent until its `commit` or `run`. */
  transaction(): Transaction;
  /**
   * Performs several reads at the same zxid. If one read fails, its entry in the result holds the
   * error, and the call still resolves.
   *
   * @param reads - At most 128 reads.
   */
  multiRead<const R extends readonly MultiReadItem[]>(reads: R, options?: ReadCallOptions): Promise<MultiReadResult<R>>;
  /**
   * Watches for changes, and reports each one once and in order: see {@link Watch}.
   *
   * @example
   * ```ts
   * import { createClient } from '@zkl/client-sdk';
   *
   * await using client = createClient('zkl://127.0.0.1:7001');
   * for await (const event of client.watch('/cfg', { scope: 'subtree', data: true }))
   *   console.log(event.type);
   * ```
   */
  watch(path: string, options?: WatchOptions): Watch;
  /**
   * Keeps an up-to-date copy of a subtree in memory: see {@link Mirror}. Resolves when the initial
   * copy has been loaded.
   */
  mirror(path: string, options?: MirrorOptions): Promise<Mirror>;
}
