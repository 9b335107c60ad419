import { compareZxid, type Zxid } from '@zkl/consensus';
import type { NamedReap } from '@zkl/state-machine';
import type { WriteId } from '@zkl/wire';
import type { Timeline } from './timeline.js';

/** Marks at one distance: coarser ones reach further back. */
interface Series {
  readonly clientId: string;
  readonly everyMs: number;
  /** Marks that are kept. */
  readonly kept: number;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/**
 * A mark is older than its place in the log by the time that its commit took: at most this, and
 * ages are taken for as much less.
 */
const COMMIT_MS_MAX = 10_000;

/** How often `write` is to be called. A series that is silent for 10 minutes is forgotten. */
export const MARK_PERIOD_MS = 4 * MINUTE_MS;

/** Two days, two months, four years. No client's own id begins with a control character. */
const SERIES: readonly Series[] = [
  { clientId: '\u0001time-4m', everyMs: MARK_PERIOD_MS, kept: 720 },
  { clientId: '\u0001time-2h', everyMs: 2 * HOUR_MS, kept: 720 },
  { clientId: '\u0001time-2d', everyMs: 48 * HOUR_MS, kept: 730 },
];

/** What the marks need of the rest of the server. */
export interface TimeMarksDependencies {
  readonly timeline: Timeline;
  /** The reaps that are known of a client: see ZnodeStateMachine. */
  readonly namedReaps: (clientId: string) => readonly NamedReap[];
  /** Proposes a reap of nothing under this name. */
  readonly propose: (writeId: WriteId) => void;
}

/**
 * The time that has passed, as the log knows it. A server that starts has no steady clock of the
 * time before, and the stamps of the log are a wall clock's. So the leader says now and then how
 * much time has passed: a reap of nothing whose request id is that time, in milliseconds. It
 * changes nothing, but its answer, with the zxid, is kept by the exactly-once table, and so stands
 * in every snapshot, also of servers that know nothing of marks. No client can make one: only
 * leaders propose reaps.
 *
 * Time in which no server led is not counted: nobody has measured it.
 */
export class TimeMarks {
  readonly #dependencies: TimeMarksDependencies;

  constructor(dependencies: TimeMarksDependencies) {
    this.#dependencies = dependencies;
  }

  /** Leading begins: what earlier leaders have measured is learned. */
  read(nowMs: number): void {
    const { timeline, namedReaps } = this.#dependencies;
    const marks = SERIES.flatMap(({ clientId }) => namedReaps(clientId));
    const passedMs = this.#passedMs(marks, nowMs);
    marks.sort((a, b) => compareZxid(a.zxid, b.zxid));
    const atMs = (requestId: number): number => Math.min(nowMs, nowMs - (passedMs - requestId) + COMMIT_MS_MAX);
    // Time does not go back, whatever a leader has said that did not know the last mark.
    let latest = 0;
    timeline.learn(marks.map(({ requestId, zxid }) => ({ zxid, atMs: atMs((latest = Math.max(latest, requestId))) })));
  }

  /**
   * Says how much time has passed. A series whose next mark is not due says its last one again, and
   * so is not forgotten.
   */
  write(nowMs: number): void {
    const { namedReaps, propose } = this.#dependencies;
    const all = SERIES.map((series) => ({ series, marks: namedReaps(series.clientId) }));
    const passedMs = this.#passedMs(
      all.flatMap(({ marks }) => marks),
      nowMs,
    );
    for (const { series, marks } of all) {
      const last = marks.at(-1)?.requestId;
      const isDue = last === undefined || passedMs - last >= series.everyMs - MARK_PERIOD_MS / 2;
      const answeredThrough = marks.at(-series.kept)?.requestId ?? 0;
      propose({ clientId: series.clientId, requestId: isDue ? passedMs : last, answeredThrough });
    }
  }

  /** The time that had passed at the newest mark, and what has passed since it was applied here. */
  #passedMs(marks: readonly { readonly requestId: number; readonly zxid: Zxid }[], nowMs: number): number {
    const last = marks.reduce<NamedReap | undefined>(
      (newest, mark) => (newest === undefined || mark.requestId > newest.requestId ? mark : newest),
      undefined,
    );
    if (last === undefined) return 1;
    return last.requestId + Math.floor(this.#dependencies.timeline.ageMs(last.zxid, nowMs));
  }
}
