import { create } from '@bufbuild/protobuf';
import type { Zxid } from '@zkl/consensus';
import { ChangeType as ProtoChangeType, WatchEventSchema, type WatchEvent } from '@zkl/protocol';
import { statToProto } from './stat-codec.js';
import { ChangeView } from '@zkl/state-machine';
import type { ChangeSource } from './change-source.js';
import type { ChangeType } from './watch-spec.js';

/**
 * The events of one zxid for a watch. All watches that get identical events share one batch object.
 */
export interface EventBatch {
  readonly zxid: Zxid;
  readonly events: readonly WatchEvent[];
  /** Approximate encoded size of the events. */
  readonly bytes: number;
}

const TYPES: Readonly<Record<ChangeType, ProtoChangeType>> = {
  created: ProtoChangeType.CREATED,
  set: ProtoChangeType.SET,
  deleted: ProtoChangeType.DELETED,
};

/** Approximate encoded overhead of an event beyond its path and data, and the size of its stat. */
const EVENT_BYTES = 16;
const STAT_BYTES = 80;

/**
 * Caches the events of the zxid being dispatched. Each change is converted to an event once per
 * combination of requested fields, however many watches receive it.
 */
export class SharedEvents {
  readonly #source: ChangeSource;
  readonly #view = new ChangeView();
  /** Cached events, indexed by the change's offset within the zxid and then by the field flags. */
  #events: (WatchEvent | undefined)[][] = [];
  #batches = new Map<string | number, EventBatch>();
  /** The most recently returned single-event batch, cached to skip the map lookup. */
  #last: EventBatch | undefined;
  #lastFirst = 0;
  #lastFlags = 0;
  #start = 0;
  #zxid: Zxid = { epoch: 0, counter: 0 };

  constructor(source: ChangeSource) {
    this.#source = source;
  }

  /** Clears the cache for a new zxid, whose first change is at `position` in the change history. */
  begin(position: number, zxid: Zxid): void {
    this.#start = position;
    this.#zxid = zxid;
    this.#events = [];
    this.#batches = new Map();
    this.#last = undefined;
  }

  /**
   * Returns the batch for the changes at these positions, which are ascending and in the current
   * zxid.
   */
  batch(first: number, more: readonly number[], flags: number): EventBatch {
    // Fast path: consecutive watches usually receive the same single event.
    if (more.length === 0 && this.#last !== undefined && this.#lastFirst === first && this.#lastFlags === flags) {
      return this.#last;
    }
    const key = more.length === 0 ? first * 8 + flags : `${flags}:${first},${more.join()}`;
    let batch = this.#batches.get(key);
    if (batch === undefined) {
      const events = [first, ...more].map((position) => this.#event(position, flags));
      const bytes = events.reduce((sum, event) => sum + weigh(event), 0);
      batch = { zxid: this.#zxid, events, bytes };
      this.#batches.set(key, batch);
    }
    if (more.length === 0) {
      this.#last = batch;
      this.#lastFirst = first;
      this.#lastFlags = flags;
    }
    return batch;
  }

  #event(position: number, flags: number): WatchEvent {
    const byFlags = (this.#events[position - this.#start] ??= []);
    const known = byFlags[flags];
    if (known !== undefined) return known;
    this.#source.read(position, this.#view);
    return (byFlags[flags] = eventOf(this.#view, flags));
  }
}

/**
 * Builds an event. The data is copied, because `change` is valid only until the next write is
 * applied, while the event may wait longer for slow clients.
 */
function eventOf(change: ChangeView, flags: number): WatchEvent {
  const { type } = change;
  const event = create(WatchEventSchema, { type: TYPES[type], path: change.path });
  const data = (flags & 1) === 0 || type === 'deleted' ? null : change.data;
  const previousData = (flags & 4) === 0 || type === 'created' ? null : change.previousData;
  if (data !== null) event.data = data.slice();
  if ((flags & 2) !== 0) event.stat = statToProto(change.stat);
  if (previousData !== null) event.previousData = previousData.slice();
  return event;
}

function weigh({ path, data, previousData, stat }: WatchEvent): number {
  const bytes = (data?.byteLength ?? 0) + (previousData?.byteLength ?? 0);
  return EVENT_BYTES + path.length + bytes + (stat === undefined ? 0 : STAT_BYTES);
}
