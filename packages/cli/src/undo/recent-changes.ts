import { type Client, isZklError } from '@zkl/client-sdk';
import { type ChangeListing, isJobChild, listChanges, type PastChange } from '@zkl/client-sdk/internal';
import { callOptions, type Context } from '../framework/context.js';
import { type Entry, nameOf, parentOf, toAbsolute, toRelative } from '../transfer/entry.js';
import type { Snapshot } from '../transfer/snapshot.js';
import { RecipeZnodes } from './recipe-znodes.js';

/** A znode as it was when it was deleted. */
export interface Deletion extends Entry {
  readonly zxid: bigint;
  /**
   * `consumed`: it had expired, or was acknowledged. `bulk`: it was deleted together with its
   * parent. `single`: nothing shows whether it was a mistake.
   */
  readonly cause: 'consumed' | 'bulk' | 'single';
}

/** What one command did: a write, or the transactions of a large import. */
export interface Operation extends Pick<PastChange, 'zxid' | 'timeMs' | 'caller'> {
  readonly counts: Record<PastChange['type'], number>;
  /** The path of one of its changes. */
  readonly example: string;
}

/** A write that is at least this large may be one of several transactions of a command. */
const LARGE_CHANGES = 256;
const LARGE_BYTES = 2 * 1024 * 1024;
/** The longest pause between the transactions of one command. */
const PAUSE_MS_MAX = 2_000;

/** The changes that led to the present state of a subtree, as far as the servers remember them. */
export class RecentChanges {
  readonly recipes: RecipeZnodes;
  /** Undefined if the servers are too old to list changes. */
  readonly listing: ChangeListing | undefined;
  /** By absolute path, oldest first. */
  readonly #deletions = new Map<string, Deletion[]>();
  readonly #changes = new Map<string, PastChange[]>();
  /** The sets by `fencedSet`, except those of the root, which the user has named. */
  readonly #fenced = new Set<PastChange>();

  private constructor(present: Snapshot, listing: ChangeListing | undefined) {
    const { root } = present;
    const changes = listing?.changes ?? [];
    this.listing = listing;
    this.recipes = new RecipeZnodes(root);
    for (const entry of present) this.recipes.observe(toAbsolute(root, entry.path), entry);
    const deleted = new Set(changes.filter(({ type }) => type === 'deleted').map(({ zxid, path }) => `${zxid}${path}`));
    for (const [at, change] of changes.entries()) {
      const { path, zxid, previousData: data, deleted: znode } = change;
      if (this.#changes.get(path)?.push(change) === undefined) this.#changes.set(path, [change]);
      if (path !== root && isFencedSet(changes, at)) this.#fenced.add(change);
      if (znode === undefined) continue;
      const { sequence, container, ttlMs, hasAcl, hasQuota, expired, afterEphemeral } = znode;
      const isBulk = deleted.has(`${zxid}${parentOf(path)}`);
      const cause = expired || (afterEphemeral && !isBulk) ? 'consumed' : isBulk ? 'bulk' : 'single';
      const attributes = { sequence, container, ttlMs: Number(ttlMs) || undefined, hasAcl, hasQuota };
      const deletion: Deletion = { path: toRelative(root, path), data, ...attributes, zxid, cause };
      this.recipes.observe(path, deletion);
      if (this.#deletions.get(path)?.push(deletion) === undefined) this.#deletions.set(path, [deletion]);
    }
  }

  /** @param isEnough - Whether one server's change history reaches back far enough. */
  static async read(
    context: Context,
    present: Snapshot,
    isEnough: (listing: ChangeListing) => boolean,
  ): Promise<RecentChanges> {
    const client: Client = await context.connection.client();
    const { root, zxid } = present;
    const call = callOptions(context);
    const listing = await listChanges(client, root, zxid, isEnough, call).catch((error: unknown) => {
      if (!isZklError(error, 'UNIMPLEMENTED')) throw error;
      return undefined;
    });
    const recent = new RecentChanges(present, listing);
    if (!isJobChild(nameOf(root)) || parentOf(root) === '') return recent;
    // The root may belong to a job whose record is outside the subtree.
    const [parent] = (await client.multiRead([{ get: parentOf(root) }], call)).answers;
    if (parent.kind === 'node') recent.recipes.observe(parentOf(root), { path: '', data: parent.node.data });
    return recent;
  }

  /** The deletions of each path after a zxid, oldest first. */
  *deletionsAfter(zxid: bigint): Generator<Deletion> {
    for (const deletions of this.#deletions.values()) yield* deletions.filter((each) => each.zxid > zxid);
  }

  firstChangeAfter(path: string, zxid: bigint): PastChange | undefined {
    return this.#changes.get(path)?.find((each) => each.zxid > zxid);
  }

  firstDeletionAfter(path: string, zxid: bigint): Deletion | undefined {
    return this.#deletions.get(path)?.find((each) => each.zxid > zxid);
  }

  /**
   * The persistent znodes at a zxid, in no particular order. `export --at` gets them from a watch,
   * but that sends a large deletion as one batch, which delays the server's heartbeats.
   */
  *rewind(present: Snapshot, zxid: bigint): Generator<Entry> {
    for (const entry of present) {
      const path = toAbsolute(present.root, entry.path);
      const change = this.firstChangeAfter(path, zxid);
      if (change === undefined) yield entry;
      else if (change.type === 'set' && !this.firstDeletionAfter(path, zxid))
        yield { ...entry, data: change.previousData };
    }
    for (const path of this.#deletions.keys()) {
      const [change, deletion] = [this.firstChangeAfter(path, zxid), this.firstDeletionAfter(path, zxid)];
      if (change && deletion && change.type !== 'created') yield { ...deletion, data: change.previousData };
    }
  }

  /**
   * Undefined unless `fencedSet` has written the znode after the zxid. `replacedBy` is the change
   * that followed the last such write.
   */
  lastFencedSet(path: string, zxid: bigint): { readonly replacedBy: PastChange | undefined } | undefined {
    const changes = this.#changes.get(path) ?? [];
    const at = changes.findLastIndex((each) => each.zxid > zxid && this.#fenced.has(each));
    return at < 0 ? undefined : { replacedBy: changes[at + 1] };
  }

  /** The operations that `undo` can take back, oldest first. The routine of recipes is left out. */
  operations(): Operation[] {
    const operations: Operation[] = [];
    let write = { zxid: 0n, timeMs: 0, caller: '', changes: 0, bytes: 0 };
    for (const change of this.listing?.changes ?? []) {
      if (this.#fenced.has(change) || !this.#canUndo(change)) continue;
      const { zxid, timeMs, caller, path } = change;
      if (zxid !== write.zxid) {
        const isLarge = write.changes >= LARGE_CHANGES || write.bytes >= LARGE_BYTES;
        if (!isLarge || caller !== write.caller || timeMs - write.timeMs > PAUSE_MS_MAX)
          operations.push({ zxid, timeMs, caller, example: path, counts: { created: 0, set: 0, deleted: 0 } });
        write = { zxid, timeMs, caller, changes: 0, bytes: 0 };
      }
      write.changes += 1;
      write.bytes += change.dataLength + (change.previousData?.length ?? 0);
      operations.at(-1)!.counts[change.type] += 1;
    }
    return operations;
  }

  #canUndo({ type, path, zxid, dataLength }: PastChange): boolean {
    const role = this.recipes.roleOf(path);
    if (role === undefined) return !this.recipes.wasBareContainer(path) || (type === 'set' && dataLength > 0);
    if (role === 'sequential' && type === 'set') return true;
    if (type !== 'deleted' || role === 'transient') return false;
    const cause = this.#deletions.get(path)?.findLast((each) => each.zxid === zxid)?.cause;
    return role === 'token' || role === 'job' || cause === 'bulk' || (role === 'item' && cause === 'single');
  }
}

/** Whether a change is the set in a write that also stores the znode's token, and nothing else. */
function isFencedSet(changes: readonly PastChange[], at: number): boolean {
  const { type, path, zxid } = changes[at]!;
  const [before, token, after] = [changes[at - 1], changes[at + 1], changes[at + 2]];
  const storesToken = token?.zxid === zxid && token.type !== 'deleted' && token.path === `${path}/token`;
  return type === 'set' && storesToken && before?.zxid !== zxid && after?.zxid !== zxid;
}
