import { DURATION_BUCKETS_S } from '@zkl/wire';
import type { Metric, Registry } from 'prom-client';

interface Series {
  readonly labels: Readonly<Record<string, string>>;
  /** By bucket, not summed up; the last one has no bound. */
  readonly counts: Float64Array;
  sum: number;
}

/**
 * A histogram of times, with one label at most. That of prom-client checks and hashes its labels
 * at each observation, which is too slow for the path of a write.
 */
export class Durations {
  readonly name: string;
  readonly help: string;
  /** Who else is told of each observation. It must not throw. */
  onObserved: ((seconds: number, labels: Series['labels']) => void) | undefined;
  readonly #label: string | undefined;
  readonly #series = new Map<string, Series>();

  constructor(name: string, help: string, label?: string) {
    this.name = name;
    this.help = help;
    this.#label = label;
    if (label === undefined) this.#add('');
  }

  /** @param labelValue - One of a fixed set, and never text of a client. */
  observe(durationMs: number, labelValue = ''): void {
    const seconds = durationMs / 1000;
    const series = this.#series.get(labelValue) ?? this.#add(labelValue);
    let bucket = 0;
    while (bucket < DURATION_BUCKETS_S.length && seconds > DURATION_BUCKETS_S[bucket]!) bucket++;
    series.counts[bucket]! += 1;
    series.sum += seconds;
    this.onObserved?.(seconds, series.labels);
  }

  addTo(registry: Registry): void {
    const head = { name: this.name, help: this.help, type: 'histogram' };
    const get = () => ({ ...head, values: [...this.#series.values()].flatMap((one) => this.#samples(one)) });
    // A registry asks no more of a metric than this.
    registry.registerMetric({ ...head, get } as unknown as Metric);
  }

  #add(labelValue: string): Series {
    const labels = this.#label === undefined ? {} : { [this.#label]: labelValue };
    const series = { labels, counts: new Float64Array(DURATION_BUCKETS_S.length + 1), sum: 0 };
    this.#series.set(labelValue, series);
    return series;
  }

  #samples({ labels, counts, sum }: Series): object[] {
    let total = 0;
    const buckets = [...counts].map((count, at) => ({
      metricName: `${this.name}_bucket`,
      labels: { le: DURATION_BUCKETS_S[at] ?? '+Inf', ...labels },
      value: (total += count),
    }));
    return [
      ...buckets,
      { metricName: `${this.name}_sum`, labels, value: sum },
      { metricName: `${this.name}_count`, labels, value: total },
    ];
  }
}
