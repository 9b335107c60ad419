/** Builds the subtree that `undo` writes, from the decisions about its znodes. */
import { isBareContainer } from '@zkl/client-sdk/internal/tools';
import {
  type Entry,
  isBelow,
  isSameData,
  parentOf,
  toAbsolute,
  toRelative,
  type Tree,
} from '../../transfer/subtree-entry.ts';
import { pairs } from '../../transfer/plan-changes.ts';
import { findSkippedSequences } from '../../transfer/sequence-counters.ts';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import { sorted, type Spool, spooled } from '../../transfer/sorted-spool.ts';
import {
  type Change,
  type DecisionContext,
  decide,
  type Decision,
  type Versions,
} from '../rules/decide-znode-state.ts';
import type { RecentChanges } from '../changes/recent-changes.ts';
import { type Remark, ZnodeWarnings } from '../rules/znode-warnings.ts';
import { revert, type Reverted } from '../rules/revert-writes.ts';
import type { Selection } from '../selected-writes.ts';
import type { ZnodeChanges } from '../changes/znode-changes.ts';

/** The state that `undo` goes back to. */
export interface EarlierTree {
  readonly root: string;
  readonly zxid: bigint;
  /** In no particular order. */
  readonly entries: () => Iterable<Entry>;
  readonly isBackup: boolean;
  /** It is from another cluster, so no listed change has led from it to the present. */
  readonly isForeign: boolean;
  /** With `--to` or `--by`: only these writes are taken back. */
  readonly only?: Selection | undefined;
}

/** The subtree that `undo` writes, and how it differs from the earlier state. */
export interface Target extends Tree {
  /** The znodes that are missing, or whose value may be wrong. */
  readonly notRestored: readonly string[];
  readonly notes: readonly string[];
  /** Whether there is a znode in either state or in between, or one that is named. */
  readonly hasZnodes: boolean;
}

/** An ancestor of the current path. */
interface Ancestor extends Decision {
  /** Relative. */
  readonly path: string;
  /** If `undo` replaces its value: the zxid of its last change. */
  readonly wrongSince?: bigint | undefined;
  /** In a revert: it exists, and is to be deleted. */
  readonly isUnwanted?: boolean;
  isAdded?: boolean;
}

const FOREIGN_NOTE = 'The backup is of another cluster, or from before a restore.';
const BETWEEN_NOTE =
  'Nothing is restored: the znode was created after the earlier state, and is already deleted. To get it back, pass a later --at: see `history <path> -R`.';
const GAP_NOTE =
  'The change history does not reach back to the earlier state. Whatever was both created and deleted in between is unknown, such as items, claims and sequence numbers.';

/** Merges the earlier state, the present one and the changes in between. */
export async function targetOf(
  past: EarlierTree,
  present: Snapshot,
  recent: Pick<RecentChanges, 'listing' | 'znodes'>,
): Promise<Target> {
  const { root } = present;
  const { listing, znodes } = recent;
  const until = listing.rememberedAfter;
  const gap = until > past.zxid || past.isForeign ? { after: past.zxid, until } : undefined;
  const { partialThrough } = listing;
  const ttlGap = past.isBackup && partialThrough > past.zxid ? { after: past.zxid, until: partialThrough } : undefined;
  const builder = new Builder(past, present, znodes, gap, ttlGap);
  // An entry without data only brings its path into the merge.
  using earlier = await spooled<Entry, Entry>(async (spool) => {
    for (const entry of past.entries()) {
      if (entry.ephemeral) continue;
      znodes.recipes.observe(toAbsolute(root, entry.path), entry);
      spool.add(entry);
    }
    for (const path of znodes.paths()) {
      const [first] = znodes.after(path, past.zxid);
      if (first && (gap || first.type === 'created')) spool.add({ path: toRelative(root, path), data: undefined });
    }
  }, firstOfEachPath);
  const tree = await sorted<Entry>(async (spool) => {
    for (const [before, now] of pairs(earlier, present))
      builder.add(spool, (before ?? now!).path, before?.data === undefined ? undefined : before, now);
  });
  builder.finish();
  const { remarks, hasZnodes } = builder;
  const notes = [...(gap ? [past.isForeign ? FOREIGN_NOTE : GAP_NOTE] : []), ...remarks.notes()];
  // A repeated `undo` of a creation finds this, and must succeed.
  const wasOnlyBetween = !hasZnodes && znodes.after(root, past.zxid).length > 0;
  return {
    ...tree,
    hasZnodes: hasZnodes || wasOnlyBetween,
    notRestored: [...remarks.losses],
    notes: wasOnlyBetween ? [...notes, BETWEEN_NOTE] : notes,
  };
}

function* firstOfEachPath(entries: Iterable<Entry>): Generator<Entry> {
  let last: string | undefined;
  for (const entry of entries) {
    if (entry.path !== last) yield entry;
    last = entry.path;
  }
}

/** Must be given all paths, in tree order. */
class Builder {
  readonly remarks = new ZnodeWarnings();
  hasZnodes = false;
  readonly #root: string;
  readonly #pastZxid: bigint;
  readonly #only: EarlierTree['only'];
  readonly #znodes: ZnodeChanges;
  readonly #circumstances: DecisionContext;
  /** The servers forget the changes of TTL znodes earlier than others. */
  readonly #ttlCircumstances: DecisionContext;
  readonly #skippedSequences: ReadonlyMap<number, boolean>;
  /** The position of the current path among the present persistent znodes. */
  #position = -1;
  /** Outermost first. */
  readonly #open: Ancestor[] = [];
  /** Parents of sequential znodes that existed neither then nor now. */
  readonly #counters: { readonly znode: Ancestor; readonly remark: Remark }[] = [];

  constructor(
    { zxid: pastZxid, only }: EarlierTree,
    present: Snapshot,
    znodes: ZnodeChanges,
    gap: DecisionContext['gap'],
    ttlGap: DecisionContext['gap'],
  ) {
    this.#root = present.root;
    this.#pastZxid = pastZxid;
    this.#only = only;
    this.#znodes = znodes;
    this.#circumstances = { presentZxid: present.zxid, gap, attributionOf: znodes.attributionsAfter(pastZxid) };
    this.#ttlCircumstances = { ...this.#circumstances, gap: gap ?? ttlGap };
    this.#skippedSequences = findSkippedSequences(present);
  }

  add(spool: Spool<Entry>, relative: string, earlier: Entry | undefined, present: Entry | undefined): void {
    const { recipes } = this.#znodes;
    const path = toAbsolute(this.#root, relative);
    const parent = this.#enter(relative);
    const now = present?.ephemeral ? undefined : present;
    if (now !== undefined) this.#position += 1;
    const hasCounter = now !== undefined && this.#skippedSequences.has(this.#position);
    const { decision, versions } = this.#decide({
      path,
      past: earlier,
      now,
      changes: this.#znodes.after(path, this.#pastZxid),
      isNamed: relative === '',
      hasCounter,
      parentWrongSince: parent?.wrongSince,
    });
    const { past, changes } = versions;
    const lastZxid = changes.at(-1)?.zxid ?? 0n;
    const { entry, isOptional = false } = decision;
    // A repeated `undo` finds the changes of what an earlier one has moved.
    const moved = decision.moved?.filter((each) => this.#znodes.after(each.path, this.#pastZxid).length === 0) ?? [];
    const isWanted = (entry !== undefined && !isOptional) || moved.length > 0;
    this.hasZnodes ||= isWanted || earlier !== undefined || present !== undefined;

    const isOrphan = parent !== undefined && parent.entry === undefined;
    // The descendants of a sequential znode share its fate, which may be that it was consumed.
    if (!isOrphan || !recipes.isSequential(parentOf(path))) {
      const isBlocked = isOrphan || present?.ephemeral === true || (parent === undefined && moved.length > 0);
      const remarks = isBlocked && isWanted ? (['blocked'] as const) : (decision.remarks ?? []);
      for (const remark of remarks) this.remarks.add(remark, path);
      this.hasZnodes ||= this.remarks.losses.size > 0;
    }
    if (present?.ephemeral || (!isOrphan && isWanted)) this.#addAncestors(spool);
    if (isOrphan || present?.ephemeral) return void this.#open.push({ path: relative });

    if (parent !== undefined) for (const each of moved) spool.add({ ...each, path: toRelative(this.#root, each.path) });
    const isReplaced = entry !== undefined && now !== undefined && !isSameData(entry, now);
    if (isWanted && (past ?? entry)?.hasQuota && !now?.hasQuota) this.remarks.add('quota', path, past?.quotaOptions);
    if (isWanted && past && now && !past.ttlMs !== !now.ttlMs && !changes.some(({ isExpiry }) => isExpiry))
      this.remarks.add('ttl', path);
    if (parent === undefined && recipes.isRootRewound && (this.#circumstances.gap || changes.some(isFencedSet)))
      this.remarks.add('fencedRoot', path);
    const isUnwanted = this.#only !== undefined && isOptional && now !== undefined && !isBareContainer(now);
    const written = entry && toWritten(entry, versions, this.#pastZxid);
    this.#open.push({ path: relative, entry: written, wrongSince: isReplaced ? lastZxid : undefined, isUnwanted });
    if (written !== undefined && !isOptional) this.#addAncestors(spool);
    else if (
      !now &&
      !past &&
      changes.length > 0 &&
      entry &&
      !isBareContainer(entry) &&
      recipes.hadSequentialChild(path)
    ) {
      const remark = changes.at(-1)?.extent === 'alone' ? 'presumed' : 'lostCounter';
      this.#counters.push({ znode: this.#open.at(-1)!, remark });
    }
  }

  /** Only now is it known which znodes have returned for a descendant. */
  finish(): void {
    for (const { znode, remark } of this.#counters)
      if (!znode.isAdded) this.remarks.add(remark, toAbsolute(this.#root, znode.path));
  }

  #decide(versions: Versions): Reverted {
    const policy = this.#znodes.recipes.policyOf(versions.path);
    const circumstances = versions.past?.ttlMs === undefined ? this.#circumstances : this.#ttlCircumstances;
    if (this.#only !== undefined) return revert(this.#only, policy, versions, circumstances);
    return { decision: decide(policy, versions, circumstances), versions };
  }

  /** Returns the parent, unless the path is the root. */
  #enter(path: string): Ancestor | undefined {
    const open = this.#open;
    while (open.length > 0 && !isBelow(path, open.at(-1)!.path)) open.pop();
    const parent = parentOf(path);
    if (path !== '' && open.at(-1)?.path !== parent) {
      // The servers forget the changes of empty containers first.
      this.#enter(parent);
      open.push({ path: parent, entry: { path: parent, data: null, container: true } });
    }
    return open.at(-1);
  }

  #addAncestors(spool: Spool<Entry>): void {
    for (const each of this.#open) {
      if (each.entry === undefined || each.isAdded) continue;
      each.isAdded = true;
      spool.add(each.entry);
      if (each.isUnwanted === true) this.remarks.add('overwritten', toAbsolute(this.#root, each.path));
    }
  }
}

/** `fencedSet` also writes a child of the znode. */
function isFencedSet({ type, path, write }: Change): boolean {
  return type === 'set' && write.some((other) => isBelow(other.path, path));
}

/** Gives a znode the highest sequence counter that it has had. */
function toWritten(entry: Entry, { past, now, changes }: Versions, pastZxid: bigint): Entry {
  // A znode that was created again may have the right value, but lack its ACL or its kind.
  const isRecreated = (now?.czxid ?? 0n) > pastZxid || changes.some(({ deleted }) => deleted);
  const znode = now && !isRecreated && isSameData(entry, now) ? now : entry;
  const { path, data, ttlMs, hasAcl = false } = znode;
  // The cleanup would delete a container again, and its value with it.
  const container = now === undefined ? isBareContainer(znode) : znode.container === true;
  const sequence = changes.reduce((max, each) => Math.max(max, each.deleted?.sequence ?? 0), past?.sequence ?? 0);
  return { path, data, container, ttlMs, hasAcl, sequence: sequence || undefined };
}
