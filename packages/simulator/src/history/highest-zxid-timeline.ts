import { isAnswered, isCall, type HistoryRecord } from './record.ts';

/** A zxid that a client received, and when it did. */
export interface KnownZxid {
  readonly record: HistoryRecord;
  readonly zxid: number;
  readonly at: number;
}

/**
 * Tracks the highest zxid that any client knew at each time. Later calls cannot have lower ones.
 */
export class KnownZxids {
  /** Each zxid that was the highest so far when a client learned of it, sorted by that time. */
  readonly #latest: readonly KnownZxid[];

  constructor(history: readonly HistoryRecord[]) {
    const known = history.flatMap(knownBy).sort((a, b) => a.at - b.at);
    const latest: KnownZxid[] = [];
    for (const entry of known) {
      if (latest.length === 0 || entry.zxid > latest.at(-1)!.zxid) latest.push(entry);
    }
    this.#latest = latest;
  }

  /** The highest zxid known strictly before this time. Simultaneous events have no known order. */
  before(at: number): KnownZxid | undefined {
    let [low, high] = [0, this.#latest.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#latest[middle]!.at < at) low = middle + 1;
      else high = middle;
    }
    return this.#latest[low - 1];
  }
}

function knownBy(record: HistoryRecord): KnownZxid[] {
  if (isCall(record)) {
    return isAnswered(record) && record.zxid !== undefined ? [{ record, zxid: record.zxid, at: record.end! }] : [];
  }
  if (record.kind !== 'watch' || record.event === 'opened') return [];
  return [{ record, zxid: record.zxid, at: record.at }];
}
