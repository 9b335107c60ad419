import type { Registry } from '@prometheus-io/client';
import type { JobCounts } from './count-jobs.ts';
import { addLabelledMetric, addMetric } from './add-metric.ts';

/** How long a scrape waits for a count. Prometheus gives up on the whole scrape after 10 s. */
const WAIT_MS = 2_000;
/** A count is reused for this multiple of its cost, which limits counting to 5 % of the time. */
const REUSE_FACTOR = 19;
const REUSE_MS_MAX = 120_000;

/** Where the metrics of scheduled jobs come from. */
export interface JobMetricsSource {
  /** Undefined unless this server is the leader and serves. */
  readonly leadingEpoch: () => number | undefined;
  /** Resolves with undefined if it has failed, or `isWanted` has become false. */
  readonly count: (isWanted: () => boolean) => Promise<JobCounts | undefined>;
}

/** The metrics of scheduled jobs. They have values only on the leader, and only from its epoch. */
export class JobMetrics {
  readonly #source: JobMetricsSource;
  #last: { readonly counts: JobCounts; readonly epoch: number; readonly reuseUntilMs: number } | undefined;
  #counting: Promise<void> | undefined;
  #isStopped = false;

  constructor(registry: Registry, source: JobMetricsSource) {
    this.#source = source;

    addMetric(
      registry,
      'zkl_jobs',
      'Scheduled jobs in the cluster, under any path. Only the leader reports it.',
      async () => (await this.#read())?.jobs,
    );
    addLabelledMetric(
      registry,
      'zkl_jobs_with_problems',
      'Scheduled jobs that have this kind of problem, as in `zkl schedules --check`. Only the leader reports it.',
      ['kind'],
      async () => Object.entries((await this.#read())?.withProblems ?? {}).map(([kind, count]) => [{ kind }, count]),
    );
  }

  stop(): void {
    this.#isStopped = true;
  }

  get #epoch(): number | undefined {
    return this.#isStopped ? undefined : this.#source.leadingEpoch();
  }

  /** If the count is late, this gives the previous one, and a later scrape gets its result. */
  async #read(): Promise<JobCounts | undefined> {
    const epoch = this.#epoch;
    if (epoch === undefined) return undefined;
    if (this.#last?.epoch !== epoch || performance.now() >= this.#last.reuseUntilMs) {
      const counting = (this.#counting ??= this.#count(epoch).finally(() => (this.#counting = undefined)));
      let timer: NodeJS.Timeout | undefined;
      await Promise.race([counting, new Promise((resolve) => (timer = setTimeout(resolve, WAIT_MS)))]);
      clearTimeout(timer);
    }
    return this.#last?.epoch === this.#epoch ? this.#last?.counts : undefined;
  }

  async #count(epoch: number): Promise<void> {
    const counts = await this.#source.count(() => this.#epoch === epoch);
    const reuseMs = Math.min(REUSE_MS_MAX, (counts?.busyMs ?? 0) * REUSE_FACTOR);
    this.#last = counts && { counts, epoch, reuseUntilMs: performance.now() + reuseMs };
  }
}
