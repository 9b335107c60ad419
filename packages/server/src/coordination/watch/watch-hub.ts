import type { Zxid } from '@zkl/consensus';
import { compareZxid, ZXID_ZERO } from '@zkl/consensus';
import { ChangeView } from '@zkl/state-machine';
import { DeadlineWheel } from '../session/deadline-wheel.js';
import { CatchUp } from './catch-up.js';
import type { ChangeSource } from './change-source.js';
import { ChangeDispatcher } from './change-dispatcher.js';
import { Resets } from './resets.js';
import type { SnapshotState } from './scope-snapshot.js';
import { SharedSnapshots, type SnapshotLimits } from './shared-snapshots.js';
import type { WatchSpec } from './watch-spec.js';
import { Watcher, type ResetReason, type WatchSink } from './watcher.js';

/** What the hub needs of the rest of the server. */
export interface WatchHubDependencies {
  readonly source: ChangeSource;
  readonly tree: SnapshotState;
  readonly limits: SnapshotLimits & { readonly watchesMax: number };
}

/** How a watch is to begin. */
export interface WatchStart {
  readonly spec: WatchSpec;
  readonly sink: WatchSink;
  /** The client's name of it. */
  readonly id: number;
  /** Changes after this zxid; undefined: from now on. */
  readonly from: Zxid | undefined;
  readonly withSnapshot: boolean;
  readonly progressIntervalMs: number;
}

/** The grain of progress marks. */
const PROGRESS_TICK_MS = 50;
/** What the hub does at a time for those who are behind: for each kind of them so long before the event loop gets its turn. */
const SLICE_MS = 1;
/** Who is behind by no more changes than this is brought on apart from the others, and so does not wait for those who have much to read. */
const NEAR_CHANGES = 1_024;
/** So many changes are looked at when a watch begins. */
const GLANCE_CHANGES = 16;

/** Counts since the server started. */
export interface WatchCounts {
  events: number;
  resets: number;
  /** Times that a watcher fell behind because its client did not read. */
  fellBehind: number;
}

/**
 * Tells watchers what was changed, each change once and in order, out of the retained history. Those who are up to date are found by the path of the change; who
 * is not (it has just begun, or its client did not read) keeps nothing but its place in the history, and is brought on from there, with all others, when its client
 * reads. So a watcher costs the same whether it is slow or not, nobody waits for anybody, and each change is read once for all.
 */
export class WatchHub {
  readonly counts: WatchCounts = { events: 0, resets: 0, fellBehind: 0 };
  readonly #source: ChangeSource;
  readonly #tree: SnapshotState;
  readonly #watchesMax: number;
  readonly #snapshots: SharedSnapshots;
  /** Tells those that are synced. */
  readonly #present: ChangeDispatcher;
  readonly #near: CatchUp;
  readonly #far: CatchUp;
  readonly #resets: Resets;
  readonly #view = new ChangeView();
  readonly #all = new Set<Watcher>();
  readonly #progress = new DeadlineWheel<Watcher>();
  #timer: NodeJS.Timeout | undefined;
  #workDue = false;
  #pumping = false;

  constructor({ source, tree, limits }: WatchHubDependencies) {
    this.#source = source;
    this.#tree = tree;
    this.#watchesMax = limits.watchesMax;
    this.#snapshots = new SharedSnapshots(source, tree, limits);
    const onTold = (watcher: Watcher, changes: number): void => {
      this.counts.events += changes;
      this.#renew(watcher);
    };
    this.#present = new ChangeDispatcher(source, {
      onTold,
      onFull: (watcher, position) => this.#fallBehind(watcher, position),
    });
    const catchUpHost = {
      onTold,
      onCaughtUp: (watcher: Watcher) => this.#synced(watcher),
      onGone: (watcher: Watcher) => this.#onGone(watcher, 'tooSlow'),
    };
    this.#near = new CatchUp(source, catchUpHost);
    this.#far = new CatchUp(source, catchUpHost);
    this.#resets = new Resets(this.#snapshots, {
      onBegun: () => (this.counts.resets += 1),
      onGiven: (watcher) => this.#renew(watcher),
      onDone: (watcher, position) => {
        watcher.after = ZXID_ZERO;
        this.#goOnFrom(watcher, position);
      },
      onFailed: (watcher, code) => {
        this.remove(watcher);
        watcher.sink.fail(watcher, code);
      },
    });
  }

  /** Watches that stand. */
  get size(): number {
    return this.#all.size;
  }

  /** Those of them that are not told of changes as they come. */
  get behind(): number {
    return this.#all.size - this.#present.index.size;
  }

  /** Bytes of snapshots that are made or given. */
  get snapshotBytes(): number {
    return this.#snapshots.bytes;
  }

  /** Begins a watch; undefined when there are too many. Nothing is given to the sink from within this call: it fell behind from the first if its state says so. */
  add(start: WatchStart, onRemoved?: () => void): Watcher | undefined {
    if (this.#all.size >= this.#watchesMax) return undefined;
    this.pump();
    const watcher = new Watcher({
      spec: start.spec,
      sink: start.sink,
      id: start.id,
      after: start.from ?? ZXID_ZERO,
      progressTicks: Math.max(1, Math.ceil(start.progressIntervalMs / PROGRESS_TICK_MS)),
      onRemoved,
    });
    this.#all.add(watcher);
    const cursor = start.from === undefined ? this.#source.end : this.#source.positionAfter(start.from);
    if (start.withSnapshot) this.#lose(watcher, 'requested');
    else if (cursor === undefined) this.#lose(watcher, 'historyGone');
    else if (this.#mayHaveMissed(start.spec, cursor)) this.#goOnFrom(watcher, cursor);
    else {
      watcher.state = 'synced';
      this.#present.index.add(watcher);
    }
    this.#timer ??= setInterval(() => this.#onTick(), PROGRESS_TICK_MS);
    this.#renew(watcher);
    this.#progress.add(watcher);
    return watcher;
  }

  /** Ends a watch: nothing more is given to its sink. */
  remove(watcher: Watcher): void {
    if (!this.#all.delete(watcher)) return;
    watcher.state = 'ended';
    watcher.onRemoved?.();
    this.#present.index.delete(watcher);
    this.#near.remove(watcher);
    this.#far.remove(watcher);
    this.#resets.remove(watcher);
    if (this.#all.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#progress.clear();
  }

  /** The watcher's client reads again. */
  onWritable(watcher: Watcher): void {
    if (watcher.state === 'ended') return;
    if (watcher.state !== 'synced') this.#bringOn(watcher);
    else if (watcher.markWanted) this.markProgress(watcher);
  }

  /** Gives a mark of progress now, if the watcher is up to date: else one follows when it is. */
  markProgress(watcher: Watcher): void {
    this.pump();
    watcher.markWanted = !this.#mark(watcher);
  }

  /** Tells those who are synced of all that was applied. To be called after writes were applied, before anybody is answered. */
  pump(): void {
    const present = this.#present;
    const { end, first } = this.#source;
    if (present.position === end || this.#pumping) return;
    this.#pumping = true;
    if (present.index.size > 0 && present.position < first) this.#loseAll();
    if (present.index.size > 0) present.tellTo(end);
    // Nobody may be left in the midst.
    present.position = end;
    this.#pumping = false;
  }

  /**
   * False when no change from `cursor` on concerns the watch. A watch from the zxid of a reply is
   * mostly a few changes behind. To bring it on would hold the next replies back for a turn.
   */
  #mayHaveMissed({ path }: WatchSpec, cursor: number): boolean {
    const { end } = this.#source;
    if (end - cursor > GLANCE_CHANGES) return true;
    for (let at = cursor; at < end; at += 1) {
      this.#source.read(at, this.#view);
      if (this.#view.path.startsWith(path)) return true;
    }
    return false;
  }

  #fallBehind(watcher: Watcher, position: number): void {
    this.counts.fellBehind += 1;
    watcher.state = 'behind';
    watcher.cursor = position;
    watcher.sink.fellBehind(watcher);
  }

  /** What is next for those who were synced is gone: the state was replaced by that of a snapshot. */
  #loseAll(): void {
    const { index } = this.#present;
    for (const watcher of [...index.values()]) {
      index.delete(watcher);
      this.#onGone(watcher, 'historyGone');
      watcher.sink.fellBehind(watcher);
    }
  }

  /** What a watcher should be told next is not kept any more. */
  #onGone(watcher: Watcher, reason: ResetReason): void {
    // One that waits for what lies ahead has lost nothing.
    if (compareZxid(watcher.after, this.#source.floor) >= 0) this.#goOnFrom(watcher, this.#source.first);
    else this.#lose(watcher, reason);
  }

  #lose(watcher: Watcher, reason: ResetReason): void {
    this.#snapshots.release(watcher);
    watcher.state = 'lost';
    watcher.reason = reason;
    watcher.given = 0;
    this.#bringOn(watcher);
  }

  #goOnFrom(watcher: Watcher, cursor: number): void {
    watcher.state = 'behind';
    watcher.cursor = cursor;
    this.#bringOn(watcher);
  }

  /** Soon, not now. */
  #bringOn(watcher: Watcher): void {
    if (watcher.state !== 'behind') this.#resets.add(watcher);
    else if (this.#source.end - watcher.cursor <= NEAR_CHANGES) this.#near.add(watcher);
    else this.#far.add(watcher);
    this.#work();
  }

  #work(): void {
    if (this.#workDue) return;
    this.#workDue = true;
    setImmediate(() => {
      this.#workDue = false;
      this.#workSlice();
    });
  }

  #workSlice(): void {
    this.pump();
    const parts = [this.#near, this.#far, this.#resets];
    for (const part of parts) part.work(performance.now() + SLICE_MS);
    if (parts.some(({ isIdle }) => !isIdle)) this.#work();
  }

  #synced(watcher: Watcher): void {
    watcher.state = 'synced';
    this.#present.index.add(watcher);
    watcher.sink.caughtUp(watcher);
    if (watcher.markWanted) watcher.markWanted = !this.#mark(watcher);
  }

  #onTick(): void {
    this.pump();
    this.#resets.retry();
    if (!this.#resets.isIdle) this.#work();
    for (const watcher of this.#progress.advance(this.#progress.tick + 1, hasEnded)) {
      watcher.markWanted = !this.#mark(watcher);
      this.#renew(watcher);
      this.#progress.add(watcher);
    }
  }

  /** A mark goes the way of the events, and only to who has been told all of them: it is never ahead of one, and never goes back. */
  #mark(watcher: Watcher): boolean {
    if (watcher.state !== 'synced') return false;
    if (!watcher.sink.writable) {
      watcher.sink.fellBehind(watcher);
      return false;
    }
    const zxid = this.#tree.appliedZxid;
    if (compareZxid(zxid, watcher.after) >= 0) watcher.sink.progress(watcher, zxid);
    this.#renew(watcher);
    return true;
  }

  #renew(watcher: Watcher): void {
    watcher.dueTick = this.#progress.tick + watcher.progressTicks;
  }
}

function hasEnded(watcher: Watcher): boolean {
  return watcher.state === 'ended';
}
