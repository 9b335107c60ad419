import { isCall, type HistoryRecord } from '@zkl/simulator/history';
import { isAcknowledged } from '../faults/trial.ts';

/** One injected fault, with its times on the history's clock. */
export interface InjectedFault {
  readonly name: string;
  readonly kind: string;
  readonly atUs: number;
  readonly endUs: number;
  readonly what: string;
  /**
   * The milliseconds from the start of the fault until a write that started after it was
   * acknowledged.
   */
  readonly nextMs?: number | undefined;
}

export type Outcome = 'ok' | 'refused' | 'failed' | 'unknown';

/** Counts the outcomes of a history's calls, and measures the gaps between acknowledged writes. */
export class Tally {
  /** The number of calls by kind and outcome. */
  readonly calls = new Map<string, Record<Outcome, number>>();
  readonly records = new Map<string, number>();
  /** The start and end times of the acknowledged writes. */
  #acknowledged: { readonly start: number; readonly end: number }[] = [];
  #longestGapMs = 0;

  /**
   * Starts measuring a new cluster, so that the time between two clusters does not count as a gap.
   */
  nextCluster(): void {
    this.#longestGapMs = this.longestGapMs();
    this.#acknowledged = [];
  }

  add(record: HistoryRecord): void {
    if (!isCall(record)) {
      this.records.set(record.kind, (this.records.get(record.kind) ?? 0) + 1);
      return;
    }
    const outcome: Outcome =
      record.failed !== undefined
        ? 'failed'
        : record.end === undefined
          ? 'unknown'
          : record.refused === undefined
            ? 'ok'
            : 'refused';
    const kind =
      'consistency' in record && record.consistency !== 'linearizable'
        ? `${record.kind} (${record.consistency})`
        : record.kind;
    const counts = this.calls.get(kind) ?? { ok: 0, refused: 0, failed: 0, unknown: 0 };
    counts[outcome] += 1;
    this.calls.set(kind, counts);
    if (isAcknowledged(record) && record.end !== undefined)
      this.#acknowledged.push({ start: record.start, end: record.end });
  }

  get operations(): number {
    return [...this.calls.values()].reduce(
      (sum, { ok, refused, failed, unknown }) => sum + ok + refused + failed + unknown,
      0,
    );
  }

  /** Returns the longest time without an acknowledged write, in milliseconds. */
  longestGapMs(): number {
    const ends = this.#acknowledged.map(({ end }) => end).sort((a, b) => a - b);
    let longest = this.#longestGapMs * 1_000;
    for (let index = 1; index < ends.length; index += 1)
      longest = Math.max(longest, (ends[index] ?? 0) - (ends[index - 1] ?? 0));
    return longest / 1_000;
  }

  /**
   * Returns the milliseconds from `atUs` until a write that started after it was acknowledged, if
   * any.
   */
  nextAcknowledgementMs(atUs: number): number | undefined {
    let first: number | undefined;
    for (const { start, end } of this.#acknowledged)
      if (start >= atUs && (first === undefined || end < first)) first = end;
    return first === undefined ? undefined : (first - atUs) / 1_000;
  }
}
