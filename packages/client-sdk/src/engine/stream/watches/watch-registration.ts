import type { WatchOptions } from '@zkl/wire';
import type { ZklError } from '../../../base/api/zkl-error.ts';
import { ListenerGroup } from './listener-group.ts';
import type { SharedBatch } from './shared-batch.ts';

/** A watch as its pipeline sees it. It is registered on each new stream from its last position. */
export interface StreamWatch {
  /** Watches with the same key receive the same events. */
  readonly sameKey: string;
  /** See `IGNORED_BY_HANDOVERS`. */
  readonly isInternal?: boolean;
  /** The registration that serves this watch, which also sets this field. */
  wire: WatchRegistration | undefined;
  /** Adds the watch to the pipeline that now carries its caller's watches. */
  register(): void;
  /** The options for registering the watch from its current position. */
  request(): Omit<WatchOptions, 'id'> | undefined;
  /** The server has registered the watch, and reports every change after this zxid. */
  onStanding(zxid: bigint): void;
  onBatch(batch: SharedBatch): void;
  /**
   * Joins a group of listeners at the same position. Returns false if the watch has no idle
   * listener, or is at a different position.
   */
  joinGroup(group: ListenerGroup): boolean;
  /** Leaves its listener group, if it is in one. */
  leaveGroup(): void;
  /** The watch is about to be registered again from its last position. */
  onCut(): void;
  /** The server refused the watch, or the pipeline has ended with this error. */
  onEnd(error: ZklError): void;
}

/**
 * One watch registration on the server. It serves one or more identical watches at the same
 * position.
 */
export class WatchRegistration {
  readonly id: number;
  readonly key: string;
  /** The watches that are notified individually. All others are in `#group`. */
  readonly ungrouped: Set<StreamWatch>;
  /** Most registrations serve one watch. Until there are more, this is `ungrouped` itself. */
  #watches: Set<StreamWatch>;
  #group: ListenerGroup | undefined;
  /** The server has confirmed the registration on the current stream. */
  isRegistered = false;
  /** A snapshot was requested or has begun, and its last part has not arrived. */
  isLoading = false;
  /** Every change that the server had applied by this `performance.now()` time has arrived. */
  completeAtMs = -Infinity;

  constructor(id: number, watch: StreamWatch) {
    this.id = id;
    this.key = watch.sameKey;
    this.#watches = this.ungrouped = new Set<StreamWatch>().add(watch);
    watch.wire = this;
  }

  get watches(): ReadonlySet<StreamWatch> {
    return this.#watches;
  }

  /** Returns the options for registering from the watches' common position. */
  begin(): Omit<WatchOptions, 'id'> | undefined {
    this.#group?.dissolve();
    for (const watch of this.#watches) watch.onCut();
    const [any] = this.#watches;
    const request = any?.request();
    this.isLoading = request?.withSnapshot === true;
    // A watch without a position has no earlier changes to catch up on.
    if (request?.from === undefined) this.completeAtMs = performance.now();
    return request;
  }

  onStanding(at: bigint): void {
    this.isRegistered = true;
    for (const watch of this.#watches) watch.onStanding(at);
  }

  /** @param sentAtMs - Set for a progress notification: when the server sent it. */
  dispatch(batch: SharedBatch, sentAtMs = this.completeAtMs): void {
    this.completeAtMs = sentAtMs;
    this.isLoading = batch.batch.snapshot?.last === false;
    const group = this.#group;
    if (group !== undefined && group.size > 0) this.#tellGroup(group, batch);
    if (this.ungrouped.size === 0) return;
    for (const watch of this.ungrouped) {
      watch.onBatch(batch);
      if (group !== undefined && watch.joinGroup(group)) this.ungrouped.delete(watch);
    }
  }

  /** Takes over the watches of another registration that is at the same position. */
  takeOver(other: WatchRegistration): void {
    other.#group?.dissolve();
    if (this.#group === undefined) this.#watches = new Set(this.ungrouped);
    this.#group ??= new ListenerGroup();
    for (const watch of other.#watches) {
      watch.wire = this;
      this.#watches.add(watch);
      this.ungrouped.add(watch);
    }
  }

  remove(watch: StreamWatch): void {
    watch.wire = undefined;
    watch.leaveGroup();
    this.#watches.delete(watch);
    this.ungrouped.delete(watch);
  }

  end(error: ZklError): void {
    for (const watch of [...this.#watches]) {
      this.remove(watch);
      watch.onEnd(error);
    }
  }

  #tellGroup(group: ListenerGroup, shared: SharedBatch): void {
    const { batch } = shared;
    // Dissolve the group for a snapshot, which each watch assembles itself, and for a batch of
    // several events, because a listener may return a promise between them.
    if (batch.snapshot !== undefined || batch.events.length > 1) return group.dissolve();
    const step = group.any?.stepOf(shared, group.told);
    if (step === undefined) return;
    const [event] = step.kind === 'events' ? step.events : [];
    if (event === undefined) group.pass(step.zxid);
    else group.dispatch(event, step.zxid);
  }
}
