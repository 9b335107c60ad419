import { compareZxid, type Zxid } from '@zkl/consensus';
import type { NamedReap } from '@zkl/state-machine';
import type { WriteId } from '@zkl/wire';
import type { ApplyTimes } from './apply-times.ts';

/** A series of time marks at a fixed interval. Series with longer intervals reach further back. */
interface Series {
  readonly clientId: string;
  readonly everyMs: number;
  /** How many of the series' most recent marks are retained. */
  readonly kept: number;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/**
 * The assumed maximum time between creating a time mark and committing it. Ages derived from marks
 * are reduced by this much, so that a TTL znode never expires early.
 */
const COMMIT_MS_MAX = 10_000;

/**
 * How often to call `TimeMarks.write`. The exactly-once table drops a series idle for 10 minutes.
 */
export const MARK_PERIOD_MS = 4 * MINUTE_MS;

/**
 * The three series cover two days, two months and four years. Their ids start with a control
 * character, which is not allowed in the ids of real clients.
 */
const SERIES: readonly Series[] = [
  { clientId: '\u0001time-4m', everyMs: MARK_PERIOD_MS, kept: 720 },
  { clientId: '\u0001time-2h', everyMs: 2 * HOUR_MS, kept: 720 },
  { clientId: '\u0001time-2d', everyMs: 48 * HOUR_MS, kept: 730 },
];

/** The server components needed to read and write time marks. */
export interface TimeMarksDependencies {
  readonly timeline: ApplyTimes;
  /**
   * Returns the request id and zxid of each `reap` that the exactly-once table holds for this id.
   */
  readonly namedReaps: (clientId: string) => readonly NamedReap[];
  /** Proposes a time mark: a `reap` command with no znodes, under this write id. */
  readonly propose: (writeId: WriteId) => void;
}

/**
 * Records elapsed time in the log, so that the ages of TTL znodes survive restarts. A restarted
 * server has no monotonic clock readings from before, and the log's timestamps come from wall
 * clocks, which can jump.
 *
 * The leader therefore periodically writes a *time mark*: an empty `reap` command whose request id
 * is the total elapsed time in milliseconds. It changes no znode, but the exactly-once table keeps
 * its result and zxid. Marks are thus part of every snapshot, even on releases that do not know
 * about them. Clients cannot forge marks, because only leaders may propose `reap`.
 *
 * Time without a leader is not counted, because no server measured it.
 */
export class TimeMarks {
  readonly #dependencies: TimeMarksDependencies;

  constructor(dependencies: TimeMarksDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Called when this server becomes the leader. Adds earlier leaders' time marks to the timeline.
   */
  read(nowMs: number): void {
    const { timeline, namedReaps } = this.#dependencies;
    const marks = SERIES.flatMap(({ clientId }) => namedReaps(clientId));
    const passedMs = this.#passedMs(marks, nowMs);
    marks.sort((a, b) => compareZxid(a.zxid, b.zxid));
    const atMs = (requestId: number): number => Math.min(nowMs, nowMs - (passedMs - requestId) + COMMIT_MS_MAX);
    // Keep the times monotonic, even if a leader wrote a mark without knowing the previous one.
    let latest = 0;
    timeline.learn(marks.map(({ requestId, zxid }) => ({ zxid, atMs: atMs((latest = Math.max(latest, requestId))) })));
  }

  /**
   * Proposes a mark for each series. A series whose next mark is not yet due repeats its last one,
   * so that the exactly-once table does not drop the series as idle.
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

  /**
   * Total elapsed time: the value of the newest mark, plus the time since this server applied it.
   */
  #passedMs(marks: readonly { readonly requestId: number; readonly zxid: Zxid }[], nowMs: number): number {
    const last = marks.reduce<NamedReap | undefined>(
      (newest, mark) => (newest === undefined || mark.requestId > newest.requestId ? mark : newest),
      undefined,
    );
    if (last === undefined) return 1;
    return last.requestId + Math.floor(this.#dependencies.timeline.ageMs(last.zxid, nowMs));
  }
}
