import { DURATION_BUCKETS_S, quietly, type TelemetryAttributes, type TelemetryMeter } from '@zkl/wire';
import { Counter, Gauge, type Registry } from 'prom-client';
import type { Durations } from '../base/durations.js';

/**
 * Gives all metrics to a meter of OpenTelemetry. They keep their names and labels, so that one set
 * of alerts fits both ways. Returns what ends that.
 */
export function bridgeToMeter(
  meter: TelemetryMeter,
  registry: Registry,
  histograms: readonly Durations[],
  common: TelemetryAttributes,
): () => void {
  for (const durations of histograms) {
    const advice = { explicitBucketBoundaries: DURATION_BUCKETS_S };
    const histogram = meter.createHistogram(durations.name, { description: durations.help, unit: 's', advice });
    durations.onObserved = (seconds, labels) => quietly(() => histogram.record(seconds, { ...labels, ...common }));
  }
  const observed = new Map<unknown, Counter | Gauge>();
  for (const { name, help: description } of registry.getMetricsAsArray()) {
    const metric = registry.getSingleMetric(name);
    if (metric instanceof Gauge) observed.set(meter.createObservableGauge(name, { description }), metric);
    else if (metric instanceof Counter) observed.set(meter.createObservableCounter(name, { description }), metric);
  }
  return observe(meter, observed, common);
}

/**
 * An exporter collects once a minute, and at its shutdown, when the server has stopped. So the end
 * takes a last reading, which waits for the next collection and keeps nothing of the server alive.
 */
function observe(
  meter: TelemetryMeter,
  observed: Map<unknown, Counter | Gauge>,
  common: TelemetryAttributes,
): () => void {
  const instruments = [...observed.keys()];
  const read = () =>
    Promise.all([...observed].map(async ([instrument, metric]) => ({ instrument, ...(await metric.get()) })));
  let last: ReturnType<typeof read> | undefined;
  const collect: Parameters<TelemetryMeter['addBatchObservableCallback']>[0] = async (result) => {
    const isLast = last !== undefined;
    for (const { instrument, values } of await (last ?? read())) {
      for (const { value, labels } of values) result.observe(instrument, value, { ...labels, ...common });
    }
    if (isLast) meter.removeBatchObservableCallback(collect, instruments);
  };
  meter.addBatchObservableCallback(collect, instruments);
  return () => {
    last ??= read().catch(() => []);
    observed.clear();
  };
}
