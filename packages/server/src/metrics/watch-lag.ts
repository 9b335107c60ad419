import { ChangeView, type ChangeHistory } from '@zkl/state-machine';
import type { Owner } from '../coordination/client-limits/per-owner-accounting.ts';
import type { Watcher } from '../coordination/watch/watcher.ts';

/** Events lag if the oldest has waited this long. */
const LAG_MS_MIN = 1_000;
/** A large write to many watches makes events lag for a moment, but not for this long. */
const LASTING_MS = 10_000;
/** A paced writer lets the queue drain between its writes. So short a pause does not end a lag. */
const PAUSE_MS_MAX = 2_000;
const SAMPLE_MS = 1_000;

/** The places in which watch events wait for this server, and who holds the watches. */
export interface WatchLagSource {
  readonly delivery: { readonly oldestWaitMs: number };
  readonly hub: { readonly behind: number; watchers(): Iterable<Watcher> };
  readonly history: Pick<ChangeHistory, 'first' | 'read'>;
  readonly owners: { values(): Iterable<Owner> };
  /** A ZooKeeper connection enters the delivery queue again after each slice of its backlog. */
  readonly zookeeperAgeMs: () => number;
}

/** `WatchLag` in the proto. */
export interface LastingWatchLag {
  readonly ageMs: number;
  readonly lastedMs: number;
  readonly owner: string;
  readonly ownerWatches: number;
}

/**
 * How late this server sends watch events, for the metrics and for `zkl status`. Events that wait
 * because their client does not read are left out: they delay nobody else.
 */
export class WatchLag {
  readonly #source: WatchLagSource;
  readonly #view = new ChangeView();
  #sampledAtMs = -Infinity;
  /** When the latest lag began, and its last sample. */
  #lag = { sinceMs: -Infinity, atMs: -Infinity, ageMs: 0 };

  constructor(source: WatchLagSource) {
    this.#source = source;
  }

  /** The age of the oldest waiting event, or 0 if none waits. */
  get ageMs(): number {
    const { delivery, zookeeperAgeMs } = this.#source;
    return Math.max(delivery.oldestWaitMs, zookeeperAgeMs(), this.#catchUpAgeMs());
  }

  /** Also call this while events are sent. Then sampling needs no timer. */
  onApplied(): void {
    if (performance.now() - this.#sampledAtMs >= SAMPLE_MS) this.#sample();
  }

  /** Undefined unless events lag now, and have done so for a while. */
  get lasting(): LastingWatchLag | undefined {
    this.#sample();
    const { sinceMs, atMs, ageMs } = this.#lag;
    const lastedMs = atMs - sinceMs;
    if (this.#sampledAtMs - atMs > PAUSE_MS_MAX || lastedMs < LASTING_MS) return undefined;
    let largest = { owner: '', ownerWatches: 0 };
    for (const owner of this.#source.owners.values()) {
      const ownerWatches = owner.held.watches + owner.zookeeperWatches;
      if (ownerWatches > largest.ownerWatches) largest = { owner: owner.name, ownerWatches };
    }
    return { ageMs, lastedMs, ...largest };
  }

  #sample(): void {
    const { ageMs } = this;
    const nowMs = performance.now();
    // Old events that the last sample did not find were waiting for their client to read.
    const startMs = Math.max(nowMs - ageMs, this.#sampledAtMs - LAG_MS_MIN);
    const sinceMs = startMs - this.#lag.atMs <= PAUSE_MS_MAX ? this.#lag.sinceMs : startMs;
    if (ageMs >= LAG_MS_MIN) this.#lag = { sinceMs, atMs: nowMs, ageMs };
    this.#sampledAtMs = nowMs;
  }

  /** The changes from before a watch was opened count from then on, as they did not wait here. */
  #catchUpAgeMs(): number {
    const { hub, history } = this.#source;
    if (hub.behind === 0) return 0;
    const [nowMs, wallMs, view] = [performance.now(), Date.now(), this.#view];
    let ageMs = 0;
    for (const { isCatchingUp, cursor, openedAtMs } of hub.watchers()) {
      if (isCatchingUp && history.read(Math.max(cursor, history.first), view))
        ageMs = Math.max(ageMs, Math.min(wallMs - view.timeMs, nowMs - openedAtMs));
    }
    return ageMs;
  }
}
