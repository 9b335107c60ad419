import { DURATION_BUCKETS_S } from '@zkl/wire';
import type { Metric, Registry } from '@prometheus-io/client';

interface Series {
  readonly labels: Readonly<Record<string, string>>;
  /** Observations per bucket, not cumulative. The last bucket is `+Inf`. */
  readonly counts: Float64Array;
  sum: number;
}

/**
 * A Prometheus histogram of durations, with at most one label. It replaces that of the Prometheus
 * client, which validates the labels on every observation and is too slow for the write path.
 */
export class DurationHistogram {
  readonly name: string;
  readonly help: string;
  /**
   * Optional listener for each observation, used to forward it to OpenTelemetry. Must not throw.
   */
  onObserved: ((seconds: number, labels: Series['labels']) => void) | undefined;
  readonly #label: string | undefined;
  readonly #series = new Map<string, Series>();

  constructor(name: string, help: string, label?: string) {
    this.name = name;
    this.help = help;
    this.#label = label;
    if (label === undefined) this.#add('');
  }

  /**
   * Records one duration.
   * @param labelValue - Must come from a fixed set, never from client input: each value creates a
   *   time series.
   */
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
    // A registry uses only these members of a metric, so the cast is safe.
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
