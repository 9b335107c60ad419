import type { DeliveryQueue } from '../watch/delivery-queue.ts';
import type { EncodedBatch, EventBatch, EventRun } from '../watch/shared-events.ts';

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
/** The cost of an entry beside its messages. It limits the length of a buffer. */
const ENTRY_BYTES = 32;

type Ledger = Pick<DeliveryQueue, 'addReferences' | 'onEncoded'>;

/**
 * The unsent watch messages of one stream, which count against the limits of the delivery queue
 * until they are taken. Thousands of streams can wait for the same runs, so a buffer has no object
 * of its own for a run.
 */
export class EventBuffer {
  bytes = 0;
  /** One for each run and each watch that receives it. */
  references = 0;
  readonly #ledger: Ledger;
  /** Runs of events, and encoded messages without events. */
  #contents: (EventRun | EncodedBatch)[] = [];
  /** The watch or the watches that receive each of them. */
  #ids: (number | number[])[] = [];
  /** True if several runs cover the same zxids. */
  #hasOverlap = false;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Whether `ids` was passed with the newest message. More watches may then be added to it. */
  endsWith(ids: number[]): boolean {
    return this.#ids.at(-1) === ids;
  }

  addRun(run: EventRun, id: number): void {
    this.references += 1;
    this.#ledger.addReferences(1);
    const contents = this.#contents;
    for (let at = contents.length - 1; at >= 0 && at >= contents.length - SHARED_RUN_LOOKBACK; at -= 1) {
      const before = contents[at]!;
      if ('body' in before || before.round !== run.round) break;
      if (before === run) return void (this.#ids[at] = listOf(this.#ids[at]!)).push(id);
      this.#hasOverlap = true;
    }
    return this.#add(run, id, run.bytes);
  }

  /** Adds an encoded `WatchBatch` that has no events. */
  addMessage(body: Uint8Array, ids: number[]): void {
    this.#ledger.onEncoded(body.byteLength, false);
    this.#add({ body }, ids, body.byteLength);
  }

  /** Empties the buffer. The events of different watches are in the order of their changes. */
  take(): readonly StepEvents[] {
    if (this.bytes === 0) return [];
    const entries = this.#contents.map((content, at) => entryOf(content, listOf(this.#ids[at]!)));
    const events = this.#hasOverlap ? mergeRounds(entries) : entries;
    this.#ledger.addReferences(-this.references);
    this.#contents = [];
    this.#ids = [];
    this.#hasOverlap = false;
    this.bytes = this.references = 0;
    return events;
  }

  #add(content: EventRun | EncodedBatch, ids: number | number[], bytes: number): void {
    this.#contents.push(content);
    this.#ids.push(ids);
    this.bytes += ENTRY_BYTES + bytes;
  }
}

function listOf(ids: number | number[]): number[] {
  return typeof ids === 'number' ? [ids] : ids;
}

function entryOf(content: EventRun | EncodedBatch, ids: number[]): Entry {
  if ('body' in content) return { batches: [content], ids, bytes: content.body.byteLength, run: undefined };
  return { batches: content.batches, ids, bytes: content.bytes, run: content };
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
