import type {
  CallOptions,
  ChildrenOptions,
  ConditionalWriteOptions,
  CreateOptions,
  DataInput,
  ReadCallOptions,
} from './call-options.js';
import type { GetOptions, HistoryOptions, ZnodeHistory } from './history.js';
import type { Mirror, MirrorOptions } from './mirror.js';
import type { MultiReadItem, MultiReadResult } from './multi-read.js';
import type {
  Child,
  ChildrenPage,
  CountResult,
  CreateResult,
  DeleteRecursiveResult,
  GetResult,
  Quota,
  QuotaResult,
  SetResult,
  Stat,
  WriteResult,
} from './results.js';
import type { Transaction } from './transaction.js';
import type { Watch, WatchOptions } from './watch.js';

/** The calls of a client, and of a session, but for those of typed znodes. */
export interface ZnodeCalls {
  /**
   * Creates a znode. Resolves when the write is committed.
   *
   * @param path - An absolute path. With `sequential` it is a prefix, which may end with `/`.
   * @param data - Default: null, which is not the same as empty data.
   * @throws {@link ZklError} `NODE_EXISTS`, `NO_NODE` (there is no parent), `BAD_ARGUMENTS`,
   *   `VALUE_TOO_LARGE`, and the errors of every call.
   */
  create(path: string, data?: DataInput, options?: CreateOptions): Promise<CreateResult>;
  /**
   * Reads the data and the stat of a znode; with `at`, those that it had at an earlier zxid.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_ARGUMENTS`, `HISTORY_GONE` (the servers do not
   * remember   what was there at that zxid), and the errors of every call.
   */
  get(path: string, options?: GetOptions): Promise<GetResult>;
  /**
   * Reads what a znode held before, the newest first, as far back as the servers remember. They
   * keep the changes that watches go on from (`limits.historyChangesMax`), in memory: a server that
   * was
   * restarted remembers less, and the others are asked then. An earlier value is put back by an
   * ordinary `set`.
   *
   * @throws {@link ZklError} `UNIMPLEMENTED` by servers of earlier releases,
   * `BAD_ARGUMENTS`, and the   errors of every call. A path that never existed has no versions.
   *
   * @example
   * ```ts
   * import { createClient } from '@zkl/client-sdk';
   *
   * await using client = createClient('zkl://127.0.0.1:7001');
   * const { versions } = await client.history('/config');
   * for (const version of versions) console.log(version.zxid, version.stat?.version,
   * version.text()); const before = versions[1];
   * if (before?.stat) await client.set('/config', before.data);
   * ```
   */
  history(path: string, options?: HistoryOptions): Promise<ZnodeHistory>;
  /**
   * Replaces the data of a znode. Resolves when the write is committed.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_VERSION`, `BAD_ARGUMENTS`, `VALUE_TOO_LARGE`, and the
   *   errors of every call.
   */
  set(path: string, data: DataInput, options?: ConditionalWriteOptions): Promise<SetResult>;
  /**
   * Deletes a znode that has no children. Resolves when the write is committed.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_VERSION`, `NOT_EMPTY`, `BAD_ARGUMENTS`, and the errors
   *   of every call.
   */
  delete(path: string, options?: ConditionalWriteOptions): Promise<WriteResult>;
  /** Reads the stat of a znode. Resolves with undefined when there is no such znode. */
  exists(path: string, options?: ReadCallOptions): Promise<Stat | undefined>;
  /**
   * Iterates all children, page after page, in the order of their names' UTF-8 bytes. Each page is
   * one consistent state, and no page is older than the one before. Children that are created or
   * deleted meanwhile may be missing. `timeoutMs` is the deadline of each page.
   *
   * @throws {@link ZklError} `NO_NODE` (also when the parent is deleted meanwhile), and the errors
   *   of every call.
   */
  children(path: string, options?: ChildrenOptions): AsyncIterable<Child>;
  /** Reads one page of {@link Calls.children}. */
  listChildren(path: string, options?: ChildrenOptions): Promise<ChildrenPage>;
  /**
   * Deletes a znode and everything below it in one zxid: all of it or nothing. `version` is that of
   * the znode at the top.
   *
   * @throws {@link ZklError} `NO_NODE`, `BAD_VERSION`, `TOO_MANY_NODES` (more than 100,000 by
   *   default), and the errors of every call.
   */
  deleteRecursive(path: string, options?: ConditionalWriteOptions): Promise<DeleteRecursiveResult>;
  /**
   * Counts the znodes below a znode.
   *
   * @throws {@link ZklError} `NO_NODE`, and the errors of every call.
   */
  count(path: string, options?: ReadCallOptions): Promise<CountResult>;
  /**
   * Reads the quota of a subtree, and what the subtree uses.
   *
   * @throws {@link ZklError} `NO_NODE`, and the errors of every call.
   */
  quota(path: string, options?: ReadCallOptions): Promise<QuotaResult>;
  /**
   * Sets the quota of a subtree, or removes it (null). Writes beyond a hard bound reject with
   * `QUOTA_EXCEEDED`.
   */
  setQuota(path: string, quota: Quota | null, options?: CallOptions): Promise<WriteResult>;
  /** Begins a {@link Transaction}. Nothing is sent before its `commit` or `run`. */
  transaction(): Transaction;
  /**
   * Does several reads of the same state, at one zxid. When one of them fails, its answer is the
   * error, and the call still resolves.
   *
   * @param reads - At most 128.
   */
  multiRead<const R extends readonly MultiReadItem[]>(reads: R, options?: ReadCallOptions): Promise<MultiReadResult<R>>;
  /**
   * Reports changes, each once and in order, for as long as it is iterated: see {@link Watch}.
   *
   * @example
   * ```ts
   * import { createClient } from '@zkl/client-sdk';
   *
   * await using client = createClient('zkl://127.0.0.1:7001');
   * for await (const event of client.watch('/cfg', { scope: 'subtree', data: true })) console.log(event.type);
   * ```
   */
  watch(path: string, options?: WatchOptions): Watch;
  /**
   * Keeps a copy of a subtree in memory: see {@link Mirror}. Resolves when the copy is complete.
   */
  mirror(path: string, options?: MirrorOptions): Promise<Mirror>;
}
