import type { Zxid } from '@zkl/consensus';
import { ChangeView, type Stat, type ZnodeStateMachine } from '@zkl/state-machine';
import type { ChangeSource } from './change-source.ts';
import { inScope, parentOf, type WatchSpec } from './watch-spec.ts';

/** One znode in a watch's snapshot. */
export interface SnapshotEntry {
  readonly path: string;
  readonly stat: Stat;
  readonly data: Uint8Array | null;
}

/** Approximate memory overhead of a snapshot entry, excluding its path and data. */
const ENTRY_BYTES = 400;
/** Approximate memory overhead of a snapshot, excluding its entries. */
const SNAPSHOT_BYTES = 1_000;
/** How many changes are processed between checks of the time budget. */
const STEP = 64;
const PAGE_CHILDREN = 256;
/** A snapshot restarts if changes that it needs are evicted. It fails after this many restarts. */
const RESTARTS_MAX = 5;

/** The state machine reads needed to build a watch's snapshot. */
export type SnapshotState = Pick<ZnodeStateMachine, 'get' | 'exists' | 'children' | 'appliedZxid'>;

/**
 * The build state of a watch's snapshot:
 *
 * - `gathering`: incomplete, so call `gather` again.
 * - `ready`: `zxid`, `position` and `entries` are set.
 * - `tooLarge`: failed, because it exceeds the size limit.
 * - `tooBusy`: failed, because changes were evicted from the change history faster than it read
 *   them.
 */
export type GatheringState = 'gathering' | 'ready' | 'tooLarge' | 'tooBusy';

/**
 * A consistent snapshot of the znodes that a watch covers, built incrementally so that it does not
 * block writes:
 *
 * 1. Walk the tree, one page of children at a time, and record each znode.
 * 2. Reread the znodes that have changed in the meantime, according to the change history.
 * 3. At the end of the change history all entries are current, so the snapshot shows exactly the
 *    state at the last applied zxid.
 */
export class ScopeSnapshot {
  state: GatheringState = 'gathering';
  zxid: Zxid = { epoch: 0, counter: 0 };
  /** The change history position of the first change that the snapshot does not include. */
  position = 0;
  /** The znodes of the finished snapshot. A parent always comes before its children. */
  entries: SnapshotEntry[] = [];
  bytes = 0;
  readonly spec: WatchSpec;
  readonly #source: ChangeSource;
  readonly #tree: SnapshotState;
  readonly #bytesMax: number;
  readonly #view = new ChangeView();
  readonly #found = new Map<string, SnapshotEntry>();
  #walk: { readonly path: string; after: string }[] = [];
  #restarts = 0;

  constructor(spec: WatchSpec, source: ChangeSource, tree: SnapshotState, bytesMax: number) {
    this.spec = spec;
    this.#source = source;
    this.#tree = tree;
    this.#bytesMax = bytesMax;
    this.#begin();
  }

  /** Continues building the snapshot until about `untilMs` on the `performance.now()` clock. */
  gather(untilMs: number): void {
    while (this.state === 'gathering') {
      if (this.position < this.#source.first) this.#restart();
      else if (this.#walk.length > 0) this.#walkNextPage();
      else if (this.position < this.#source.end) this.#replayChanges();
      else this.#finish();
      if (this.bytes > this.#bytesMax) this.#giveUp('tooLarge');
      if (performance.now() > untilMs) return;
    }
  }

  #begin(): void {
    this.position = this.#source.end;
    this.#found.clear();
    this.bytes = SNAPSHOT_BYTES;
    this.#walk = [];
    const { path, scope, reportGaps } = this.spec;
    if (reportGaps === true) return this.#finish();
    this.#refresh(path);
    if (scope !== 'node' && this.#found.has(path)) this.#walk.push({ path, after: '' });
  }

  #restart(): void {
    this.#restarts += 1;
    if (this.#restarts > RESTARTS_MAX) this.#giveUp('tooBusy');
    else this.#begin();
  }

  #walkNextPage(): void {
    const at = this.#walk[this.#walk.length - 1]!;
    const { withData, scope } = this.spec;
    const page = this.#tree.children(at.path, { startAfter: at.after, limit: PAGE_CHILDREN, withStat: true, withData });
    // An error means that the znode was deleted during the walk. Replaying the changes handles
    // that.
    if (page.kind === 'error' || !page.more) this.#walk.pop();
    if (page.kind === 'error') return;
    for (const { name, stat, data } of page.children) {
      const path = at.path === '/' ? `/${name}` : `${at.path}/${name}`;
      this.#put({ path, stat: stat!, data: data ?? null });
      if (scope === 'subtree' && stat!.numChildren > 0) this.#walk.push({ path, after: '' });
      at.after = name;
    }
  }

  #replayChanges(): void {
    const end = Math.min(this.#source.end, this.position + STEP);
    for (; this.position < end; this.position += 1) {
      this.#source.read(this.position, this.#view);
      const { path, type } = this.#view;
      // Creating or deleting a child also changes the parent's stat, so reread the parent too.
      const parent = type === 'set' ? undefined : parentOf(path);
      if (parent !== undefined && inScope(this.spec, parent)) this.#refresh(parent);
      // Each creation moves its znode to the end of the map. A znode's last creation follows that
      // of its parent, so parents stay first even if several levels are recreated.
      if (type === 'created') this.#remove(path);
      if (inScope(this.spec, path)) this.#refresh(path);
    }
  }

  /** Updates the entry for `path` from the current state. */
  #refresh(path: string): void {
    const now = this.#read(path);
    if (now === undefined) this.#remove(path);
    else this.#put(now);
  }

  #remove(path: string): void {
    const before = this.#found.get(path);
    if (before !== undefined) this.bytes -= weigh(before);
    this.#found.delete(path);
  }

  #read(path: string): SnapshotEntry | undefined {
    if (this.spec.withData) {
      const answer = this.#tree.get(path);
      return answer.kind === 'error' ? undefined : { path, stat: answer.stat, data: answer.data };
    }
    const answer = this.#tree.exists(path);
    return answer.kind === 'error' || answer.stat === undefined ? undefined : { path, stat: answer.stat, data: null };
  }

  #put(entry: SnapshotEntry): void {
    const before = this.#found.get(entry.path);
    if (before !== undefined) this.bytes -= weigh(before);
    this.#found.set(entry.path, entry);
    this.bytes += weigh(entry);
  }

  #finish(): void {
    this.entries = [...this.#found.values()];
    this.#found.clear();
    this.zxid = this.#tree.appliedZxid;
    this.state = 'ready';
  }

  #giveUp(state: 'tooLarge' | 'tooBusy'): void {
    this.state = state;
    this.#found.clear();
    this.#walk = [];
    this.bytes = 0;
  }
}

/** Estimates the memory that a snapshot entry uses, in bytes. */
export function weigh({ path, data }: SnapshotEntry): number {
  return ENTRY_BYTES + path.length + (data?.byteLength ?? 0);
}
