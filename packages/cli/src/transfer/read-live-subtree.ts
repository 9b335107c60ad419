/**
 * Reads a subtree as it was at one zxid, while writers continue. A watch snapshot would do that,
 * but the server and the client both hold it in memory, and it is limited to 64 MiB. So the subtree
 * is listed page by page, and a watch from that zxid serves as an undo log: for a path that has
 * changed since, the first event says what was there before.
 */

import { setTimeout } from 'node:timers/promises';
import { type CallOptions, type ChangeEvent, type Client, isZklError, type Stat, type Watch } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { CommandError } from '../output/explain-error.ts';
import { countOf } from '../output/stat.ts';
import { hexZxid } from '../base/format-zxid.ts';
import { requireNotAfter } from './point-in-time-options.ts';
import { type Entry, parentOf, toAbsolute, toRelative, type Tree } from './subtree-entry.ts';
import { sequenceOf } from './sequence-counters.ts';
import { type Spool, spooled } from './sorted-spool.ts';
import { walk } from './walk-subtree.ts';

/** A subtree at one zxid. It has no entries if its root did not exist. */
export interface Snapshot extends Tree {
  readonly root: string;
  readonly zxid: bigint;
  /** What could not be found out about its znodes. */
  readonly notes: readonly string[];
  /** Some znodes were deleted before their attributes were read, and so look like plain ones. */
  readonly lacksAttributes?: boolean;
}

export interface SnapshotOptions {
  readonly call: CallOptions;
  /** Default: the current state. */
  readonly at?: bigint | undefined;
  /** Whether to find the containers, TTLs, quotas and ACLs. */
  readonly withAttributes: boolean;
  readonly withZxids?: boolean;
  readonly onProgress?: (znodes: number) => void;
}

/**
 * What is known about a path. Without `from`, this is the znode as it was listed. `before` is its
 * state before a change, and `absent` says that a change created it. `child` says that a child was
 * created in it, which `sequence` must not count.
 */
interface Fact extends Entry {
  readonly from?: 'before' | 'absent' | 'attributes' | 'child';
  /** For `child`: the zxid of the create. For a listed znode that has had children: its pzxid. */
  readonly zxid?: bigint;
}

/** How many changed paths are remembered, so that a busy znode is not spooled again and again. */
const CHANGED_PATHS_MAX = 10_000;
const POLL_MS = 10;

/** @throws CommandError HISTORY_GONE; UsageError if `at` is in the future; ZklError. */
export async function readSnapshot(client: Client, root: string, options: SnapshotOptions): Promise<Snapshot> {
  const { call, at } = options;
  const { answers, zxid: now } = await client.multiRead([{ get: root }], call);
  const [top] = answers;
  if (top.kind === 'failed' && top.error.code !== 'NO_NODE') throw top.error;
  const zxid = at ?? now;
  requireNotAfter(zxid, now);
  const existed = top.kind === 'node' || (zxid < now && (await existedAt(client, root, zxid, call)));
  const notes: string[] = [];
  let lacksAttributes = false;
  const tree = await spooled<Fact, Entry>(async (spool) => {
    if (!existed) return;
    using reader = new SnapshotReader(client, root, zxid, spool, options);
    await reader.read(top.kind === 'node' ? top.node : undefined);
    notes.push(...reader.notes);
    lacksAttributes = reader.lacksAttributes;
  }, combine);
  return { ...tree, root, zxid, notes, lacksAttributes };
}

async function existedAt(client: Client, path: string, at: bigint, call: CallOptions): Promise<boolean> {
  try {
    await client.get(path, { ...call, at });
    return true;
  } catch (error) {
    if (isZklError(error, 'NO_NODE')) return false;
    throw isZklError(error, 'HISTORY_GONE') ? historyGone(path, at, true) : error;
  }
}

class SnapshotReader implements Disposable {
  readonly notes: string[] = [];
  readonly #client: Client;
  readonly #root: string;
  readonly #zxid: bigint;
  readonly #spool: Spool<Fact>;
  readonly #options: SnapshotOptions;
  readonly #watch: Watch;
  readonly #changed = new Set<string>();
  #listed = 0;
  /** The latest change that the listing reflects. The undo log is complete once it reaches this. */
  #needed = 0n;
  #reached: bigint;
  /** The listing found the root missing, so the undo log must also reach the root's deletion. */
  #isRootMissing = false;
  #sawRootDeleted = false;
  /** Why the undo log has stopped. It matters only if the log is not complete. */
  #failure: Error | undefined;
  #isDisposed = false;
  /** Znodes that were deleted up to this zxid may have been missed by the scan of attributes. */
  #attributesZxid: bigint | undefined;
  #withoutAttributes = 0;

  constructor(client: Client, root: string, zxid: bigint, spool: Spool<Fact>, options: SnapshotOptions) {
    this.#client = client;
    this.#root = root;
    this.#zxid = this.#reached = zxid;
    this.#spool = spool;
    this.#options = options;
    this.#watch = client.watch(root, {
      scope: 'subtree',
      from: zxid,
      previousData: true,
      stat: true,
      reportGaps: true,
    });
    this.#follow().catch((error: Error) => (this.#failure = error));
  }

  /** @param top - The root as it is now; undefined if it has been deleted. */
  async read(top: { readonly stat: Stat; readonly data: Uint8Array | null } | undefined): Promise<void> {
    const { call, withAttributes } = this.#options;
    if (withAttributes) await this.#readAttributes();
    if (top === undefined) this.#isRootMissing = true;
    else {
      this.#onZnode('', top.stat, top.data);
      await walk(this.#client, this.#root, {
        withData: true,
        read: { ...call, consistency: 'local', atLeast: this.#zxid },
        onZnode: (path, stat, data) => this.#onZnode(path, stat, data),
        onPage: (path, stat) => this.#onPage(path, stat),
      });
    }
    while (!this.#isComplete()) {
      // A watch retries forever. This read fails if the cluster is unavailable, or on Ctrl-C.
      await this.#client.exists(this.#root, call);
      await setTimeout(POLL_MS);
    }
    if (!this.lacksAttributes) return;
    this.notes.push(
      `${countOf(this.#withoutAttributes, 'znode has', 'znodes have')} been deleted since zxid ${hexZxid(this.#zxid)}. ` +
        'The change history does not say whether a deleted znode was a container, or had a TTL, a quota or an ACL.',
    );
  }

  get lacksAttributes(): boolean {
    return this.#options.withAttributes && this.#withoutAttributes > 0;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#watch.close();
  }

  /** @throws if the undo log is incomplete and has stopped. */
  #isComplete(): boolean {
    if (this.#reached >= this.#needed && (this.#sawRootDeleted || !this.#isRootMissing)) return true;
    if (this.#failure) throw this.#failure;
    return false;
  }

  async #readAttributes(): Promise<void> {
    const inspector = new Inspector(this.#client);
    const options = { ...this.#options.call, atLeast: this.#zxid };
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      const { znodes, next, zxid } = await inspector.listAttributes(this.#root, { ...options, cursor });
      for (const { path, czxid, ...rest } of znodes) {
        if (czxid > this.#zxid) continue;
        this.#spool.add({ ...rest, path: toRelative(this.#root, path), data: undefined, from: 'attributes' });
      }
      if (next === undefined) this.#attributesZxid = zxid;
      cursor = next;
    }
  }

  #onZnode(path: string, stat: Stat, data: Uint8Array | null): void {
    const sequence = sequenceOf(stat);
    const { czxid, mzxid, version } = stat;
    const entry = this.#options.withZxids ? { path, data, czxid, mzxid, wasSet: version !== 0 } : { path, data };
    if (sequence > 0) this.#spool.add({ ...entry, sequence, zxid: stat.pzxid });
    else this.#spool.add(stat.ephemeralOwner === 0n ? entry : { ...entry, ephemeral: true });
    this.#listed += 1;
    this.#need(stat);
  }

  async #onPage(path: string, pageStat: Stat | undefined): Promise<void> {
    // The nearest ancestor that still exists has a pzxid at or after the deletion.
    let stat = pageStat;
    for (let at = path; stat === undefined && at !== '';) {
      at = parentOf(at);
      stat = await this.#client.exists(toAbsolute(this.#root, at), this.#options.call);
    }
    if (stat === undefined) this.#isRootMissing = true;
    else this.#need(stat);
    // Fail early if the undo log has stopped.
    this.#isComplete();
    this.#options.onProgress?.(this.#listed);
  }

  /** Both zxids belong to changes within the subtree, so the watch is certain to reach them. */
  #need({ mzxid, pzxid }: Stat): void {
    if (mzxid > this.#needed) this.#needed = mzxid;
    if (pzxid > this.#needed) this.#needed = pzxid;
  }

  async #follow(): Promise<void> {
    for await (const step of this.#watch.steps()) {
      if (this.#isDisposed) return;
      if (step.kind === 'reset') throw historyGone(this.#root, this.#zxid, this.#options.at !== undefined);
      if (step.kind === 'events') for (const event of step.events) this.#undo(event);
      this.#reached = step.zxid;
    }
  }

  #undo({ type, path: absolute, zxid, stat, previousData = null }: ChangeEvent): void {
    const path = toRelative(this.#root, absolute);
    const ephemeral = stat!.ephemeralOwner !== 0n;
    if (type === 'deleted') {
      this.#sawRootDeleted ||= path === '';
      const wasScanned = this.#attributesZxid !== undefined && zxid > this.#attributesZxid;
      if (!ephemeral && stat!.czxid <= this.#zxid && !wasScanned) this.#withoutAttributes += 1;
    }
    if (type === 'created' && path !== '')
      this.#spool.add({ path: parentOf(path), data: undefined, from: 'child', zxid });
    if (this.#changed.has(path)) return;
    if (this.#changed.size === CHANGED_PATHS_MAX) this.#changed.clear();
    this.#changed.add(path);
    this.#spool.add({
      path,
      data: previousData,
      ephemeral,
      sequence: sequenceOf(stat!),
      ...(this.#options.withZxids && { wasSet: stat!.version !== 0 }),
      from: type === 'created' ? 'absent' : 'before',
    });
  }
}

/** Reduces the facts about each path to the znode that was there at the snapshot's zxid, if any. */
function* combine(facts: Iterable<Fact>): Generator<Entry> {
  const iterator = facts[Symbol.iterator]();
  for (let next = iterator.next(); !next.done;) {
    const { path } = next.value;
    let [listed, undone, attributes]: (Fact | undefined)[] = [];
    const creates: bigint[] = [];
    for (; !next.done && next.value.path === path; next = iterator.next()) {
      if (next.value.from === undefined) listed = next.value;
      else if (next.value.from === 'child') {
        if (undone === undefined) creates.push(next.value.zxid!);
      } else if (next.value.from === 'attributes') attributes = next.value;
      else undone ??= next.value;
    }
    const znode = undone ?? listed;
    if (znode === undefined || znode.from === 'absent') continue;
    const entry = attributes ? { ...attributes, ...znode } : znode;
    const counted = creates.filter((zxid) => undone !== undefined || zxid <= (listed?.zxid ?? 0n)).length;
    yield counted === 0 ? entry : { ...entry, sequence: Math.max(0, (znode.sequence ?? 0) - counted) };
  }
}

function historyGone(root: string, zxid: bigint, wasRequested: boolean): CommandError {
  return new CommandError(
    'HISTORY_GONE',
    `cannot read ${root} at zxid ${hexZxid(zxid)}: the servers' change history no longer has the changes since then`,
    wasRequested
      ? 'Use a later zxid: `history <path>` says how far back the history reaches. Older states are only in backups.'
      : 'Try again. If the subtree keeps changing faster than it can be read, raise limits.historyChangesMax.',
  );
}
