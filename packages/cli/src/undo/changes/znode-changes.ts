import type { Attribution, PastChange, ZnodeValue, ZnodeChange } from '@zkl/client-sdk/internal/tools';
import { type Entry, isBelow, parentOf, toAbsolute, toRelative } from '../../transfer/subtree-entry.ts';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import { attributionOf, type Change, isSameValue } from '../rules/decide-znode-state.ts';
import { RecipeZnodes } from '../rules/recipe-znodes.ts';

/** The listed changes of a subtree by znode, each with its result and its attribution. */
export class ZnodeChanges {
  readonly recipes: RecipeZnodes;
  readonly #root: string;
  readonly #present: Snapshot;
  readonly #listed: readonly PastChange[];
  #index: ReadonlyMap<string, Draft[]> | undefined;
  readonly #listedAttributionOf = this.attributionsAfter(0n);

  /** @param present - It must stay readable while this object is used. */
  constructor(present: Snapshot, listed: readonly PastChange[]) {
    const { root } = present;
    this.#root = root;
    this.#present = present;
    this.#listed = listed;
    this.recipes = new RecipeZnodes(root);
    for (const entry of present) this.recipes.observe(toAbsolute(root, entry.path), entry);
    for (const { type, path, previousData: data, deleted } of listed)
      if (type !== 'created')
        this.recipes.observe(path, deleted ? toEntry(toRelative(root, path), data, deleted) : { path, data });
  }

  /** Built on first use, because a list of changes needs it only for the znodes of recipes. */
  get #byPath(): ReadonlyMap<string, Draft[]> {
    return (this.#index ??= indexByPath(this.#present, this.#listed));
  }

  /** The changes of a znode after a zxid, oldest first. */
  after(path: string, zxid: bigint): readonly Change[] {
    const changes = this.#byPath.get(path) ?? [];
    return (changes[0]?.zxid ?? 0n) > zxid ? changes : changes.filter((each) => each.zxid > zxid);
  }

  /** The absolute paths that have a change. */
  paths(): Iterable<string> {
    return this.#byPath.keys();
  }

  /** Returns the attribution of any change after a zxid, judged by the changes since then. */
  attributionsAfter(zxid: bigint): (change: ZnodeChange) => Attribution {
    const found = new Map<ZnodeChange, Attribution>();
    const find = (wanted: ZnodeChange): Attribution => {
      const known = found.get(wanted);
      if (known !== undefined) return known;
      const policy = this.recipes.policyOf(wanted.path);
      if (policy.kind !== 'latest') return policy.kind === 'never' ? 'recipe' : 'other';
      const changes = this.after(wanted.path, zxid);
      const isNamed = wanted.path === this.#root;
      let kept: ZnodeValue = changes[0]?.before;
      for (const change of changes) {
        const attribution = attributionOf(policy, change, { kept, isEarlier: true, isNamed, attributionOf: find });
        found.set(change, attribution);
        if (attribution !== 'other') kept = change.after;
      }
      return found.get(wanted) ?? 'unknown';
    };
    return find;
  }

  /** Whether a change is a recipe's own work. A doubtful one is listed, for the user to judge. */
  isRoutine({ type, path, zxid, dataLength }: PastChange): boolean {
    if (this.recipes.policyOf(path).kind === 'rewind')
      return this.recipes.wasBareContainer(path) && (type !== 'set' || dataLength === 0);
    const change = this.#find(path, zxid, type);
    // Such as the renewal of a TTL znode.
    if (type === 'set' && isSameValue(change.before, change.after)) return true;
    const attribution = this.#listedAttributionOf(change);
    return attribution !== 'other' && attribution !== 'unknown';
  }

  /** Whether a lock holder has written a value that goes back only if the user names its path. */
  isFencedWrite({ type, path, zxid }: PastChange): boolean {
    if (type !== 'set' || path === this.#root) return false;
    const policy = this.recipes.policyOf(path);
    return (
      policy.kind === 'latest' &&
      !!policy.isOverlay &&
      this.#listedAttributionOf(this.#find(path, zxid, type)) === 'recipe'
    );
  }

  /** A busy znode has many changes, so this is a binary search. */
  #find(path: string, zxid: bigint, type: Change['type']): Change {
    const changes = this.#byPath.get(path)!;
    let [low, high] = [0, changes.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (changes[middle]!.zxid < zxid) low = middle + 1;
      else high = middle;
    }
    while (changes[low]!.type !== type) low += 1;
    return changes[low]!;
  }
}

/** Groups successive changes by their zxid. */
export function* writesOf<T extends { readonly zxid: bigint }>(changes: readonly T[]): Generator<T[]> {
  for (let start = 0, end = 0; start < changes.length; start = end) {
    while (changes[end]?.zxid === changes[start]!.zxid) end += 1;
    yield changes.slice(start, end);
  }
}

/** The changes by absolute path, oldest first. */
function indexByPath(present: Snapshot, listed: readonly PastChange[]): Map<string, Draft[]> {
  const { root } = present;
  const byPath = new Map<string, Draft[]>();
  const changes = listed.map((past) => new Draft(root, past));
  for (const write of writesOf(changes))
    for (const change of write) {
      if (write.length > 1) change.sharedWrite = write;
      const earlier = byPath.get(change.path) ?? [];
      // The servers list only the value that a change has replaced.
      if (earlier.length > 0 && earlier.at(-1)!.type !== 'deleted') earlier.at(-1)!.after = change.before;
      // Most znodes have few changes, and `push` would reserve space for 16 more.
      if (earlier.length < 8) byPath.set(change.path, earlier.concat(change));
      else earlier.push(change);
    }
  for (const { path, data } of present) {
    const last = byPath.get(toAbsolute(root, path))?.at(-1);
    if (last !== undefined && last.type !== 'deleted') last.after = data;
  }
  findExtents(changes);
  return byPath;
}

/** A listed change, and what follows from the others. Getters keep each instance small. */
class Draft implements Change {
  readonly #past: PastChange;
  readonly deleted: Entry | undefined;
  after: ZnodeValue;
  extent: Change['extent'] = undefined;
  /** Undefined if the write has no other change. */
  sharedWrite: readonly Draft[] | undefined = undefined;

  constructor(root: string, past: PastChange) {
    this.#past = past;
    this.deleted = past.deleted && toEntry(toRelative(root, past.path), past.previousData, past.deleted);
    this.after = past.type === 'deleted' ? undefined : null;
  }

  get type(): Change['type'] {
    return this.#past.type;
  }

  get path(): string {
    return this.#past.path;
  }

  get zxid(): bigint {
    return this.#past.zxid;
  }

  get author(): bigint {
    return this.#past.author;
  }

  get write(): readonly Draft[] {
    return this.sharedWrite ?? [this];
  }

  get before(): ZnodeValue {
    return this.type === 'created' ? undefined : this.#past.previousData;
  }

  get followsEphemeral(): boolean {
    return this.#past.deleted?.afterEphemeral === true;
  }

  get isExpiry(): boolean {
    return this.#past.deleted?.expired === true;
  }
}

function toEntry(path: string, data: ZnodeValue, znode: NonNullable<PastChange['deleted']>): Entry {
  const { sequence, container, ttlMs, hasAcl, hasQuota } = znode;
  return { path, data, sequence, container, ttlMs: Number(ttlMs) || undefined, hasAcl, hasQuota };
}

/**
 * ZooKeeper's clients delete a subtree znode by znode. So a deletion is also part of a larger one
 * if an ancestor is deleted by a write of its own before anything new is created. Containers do
 * not count, because the servers delete those.
 */
function findExtents(changes: readonly Draft[]): void {
  const dismantled = new Set<string>();
  const hasDismantledAncestor = (path: string): boolean =>
    path !== '' && (dismantled.has(parentOf(path)) || hasDismantledAncestor(parentOf(path)));
  for (const write of writesOf(changes.toReversed())) {
    const deletions = write.filter(({ deleted }) => deleted);
    const parents = new Set(deletions.filter(({ deleted }) => deleted!.sequence).map(({ path }) => path));
    for (const change of deletions) {
      const { path } = change;
      const isOutside = (other: Draft): boolean => other.path !== path && !isBelow(other.path, path);
      if (parents.has(parentOf(path))) change.extent = 'parent';
      else change.extent = write.some(isOutside) || hasDismantledAncestor(path) ? 'larger' : 'alone';
    }
    if (write.some(({ type }) => type === 'created')) dismantled.clear();
    if (write.length === 1 && deletions[0]?.deleted!.container === false) dismantled.add(deletions[0].path);
  }
}
