import type { EncodedBatch, EventBatch, EventRun } from '../watch/shared-events.js';

/** Consecutive watch messages (events, progress, snapshot part or error) for the same watches. */
export interface StepEvents {
  /** Streams that receive the same run of events share this array. */
  readonly batches: readonly EncodedBatch[];
  /** The ids of the watches that receive these messages. */
  readonly ids: number[];
  /** Approximate encoded size of the messages. */
  readonly bytes: number;
}

interface Entry extends StepEvents {
  /** Undefined for a message without events. */
  readonly run: EventRun | undefined;
}

/** How many entries are searched for the same run, to send it once for all watches. */
const SHARED_RUN_LOOKBACK = 8;
/** The memory of an entry beside its messages. It limits the length of a buffer. */
const ENTRY_BYTES = 32;

/** The unsent watch messages of one stream. */
export class EventBuffer {
  bytes = 0;
  #entries: Entry[] = [];
  /** True if several runs cover the same zxids. */
  #hasOverlap = false;

  /** The newest entry. More watches may be added to its `ids`. */
  get last(): StepEvents | undefined {
    return this.#entries.at(-1);
  }

  addRun(run: EventRun, id: number): void {
    const entries = this.#entries;
    for (let at = entries.length - 1; at >= 0 && at >= entries.length - SHARED_RUN_LOOKBACK; at -= 1) {
      const before = entries[at]!;
      if (before.run?.round !== run.round) break;
      if (before.run === run) return void before.ids.push(id);
      this.#hasOverlap = true;
    }
    return this.#add({ batches: run.batches, ids: [id], bytes: run.bytes, run });
  }

  /** Adds an encoded `WatchBatch` that has no events. */
  addMessage(body: Uint8Array, ids: number[]): void {
    this.#add({ batches: [{ body }], ids, bytes: body.byteLength, run: undefined });
  }

  /** Empties the buffer. The events of different watches are in the order of their changes. */
  take(): readonly StepEvents[] {
    const entries = this.#hasOverlap ? mergeRounds(this.#entries) : this.#entries;
    this.#entries = [];
    this.#hasOverlap = false;
    this.bytes = 0;
    return entries;
  }

  #add(entry: Entry): void {
    this.#entries.push(entry);
    this.bytes += ENTRY_BYTES + entry.bytes;
  }
}

function mergeRounds(entries: readonly Entry[]): StepEvents[] {
  const merged: StepEvents[] = [];
  for (let from = 0, to = 1; from < entries.length; from = to++) {
    const round = entries[from]!.run?.round;
    while (round !== undefined && entries[to]?.run?.round === round) to += 1;
    if (to === from + 1) merged.push(entries[from]!);
    else for (const events of mergeRuns(entries.slice(from, to))) merged.push(events);
  }
  return merged;
}

/** Lists each batch of these runs once, with all watches that receive it. */
function mergeRuns(entries: readonly Entry[]): StepEvents[] {
  const idsOf = new Map<EventBatch, number[]>();
  for (const { run, ids } of entries) {
    for (const batch of run!.batches) {
      const others = idsOf.get(batch);
      if (others === undefined) idsOf.set(batch, [...ids]);
      else for (const id of ids) others.push(id);
    }
  }
  return [...idsOf]
    .sort(([one], [other]) => one.position - other.position)
    .map(([batch, ids]) => ({ batches: [batch], ids, bytes: batch.body.byteLength }));
}
