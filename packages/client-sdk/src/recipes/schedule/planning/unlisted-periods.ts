/**
 * A long run, an outage or the session of a killed instance keeps the record of a job that has been
 * left out of the lists. If the job returns, the times at which no instance had it must not run.
 */
import type { JobInstance, Pause } from '../record/job-znodes.ts';

/** How many earlier absences a registration holds. They matter only within one run or outage. */
const EARLIER_MAX = 4;

/** The fields of a registration that say when its job was missing from the list. */
export type Absences = Pick<JobInstance, 'offMs' | 'earlier'>;

/** Remembers when the jobs of one instance were missing from its list. */
export class AbsenceLog {
  readonly #periods = new Map<string, readonly Pause[]>();

  /** @param droppedAt - By `performance.now()`. Undefined if no record can have remained. */
  onListed(name: string, droppedAt: number | undefined): Absences | undefined {
    if (droppedAt === undefined) return void this.#periods.delete(name);
    const nowMs = performance.now();
    const earlier = this.#periods.get(name) ?? [];
    this.#periods.set(name, [...earlier, { from: droppedAt, until: nowMs }].slice(-EARLIER_MAX));
    const ago = (ms: number): number => Math.round(nowMs - ms);
    return { offMs: ago(droppedAt), earlier: earlier.map(({ from, until }) => [ago(from), ago(until)]) };
  }

  keepOnly(isKnown: (name: string) => boolean): void {
    for (const name of this.#periods.keys()) if (!isKnown(name)) this.#periods.delete(name);
  }
}

/**
 * The periods from when the last instance dropped the job until the first one had it again. Only
 * registered instances count. Their durations are measured on steady clocks, back from a time of
 * the leader, so their wall clocks play no part.
 */
export function offPeriodsOf(instances: readonly JobInstance[]): Pause[] {
  return instances.some(({ offMs }) => offMs !== undefined) ? instances.map(absencesOf).reduce(intersect) : [];
}

function absencesOf({ stat, onMs = 0, offMs = Infinity, earlier = [] }: JobInstance): Pause[] {
  const listedAt = stat.ctime - onMs;
  return [...earlier, [offMs, 0] as const].map(([from, until]) => ({ from: listedAt - from, until: listedAt - until }));
}

function intersect(some: readonly Pause[], others: readonly Pause[]): Pause[] {
  return some
    .flatMap((a) => others.map((b) => ({ from: Math.max(a.from, b.from), until: Math.min(a.until, b.until) })))
    .filter(({ from, until }) => from < until);
}
