import { DURATION_BUCKETS_S, quietly, type TelemetryAttributes, type TelemetryMeter } from '@zkl/wire';
import { Counter, Gauge, type Registry } from 'prom-client';
import type { Durations } from '../observability/durations.js';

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
  const collect: Parameters<TelemetryMeter['addBatchObservableCallback']>[0] = async (result) => {
    for (const [instrument, metric] of observed) {
      const { values } = await metric.get();
      for (const { value, labels } of values) result.observe(instrument, value, { ...labels, ...common });
    }
  };
  const instruments = [...observed.keys()];
  meter.addBatchObservableCallback(collect, instruments);
  return () => quietly(() => meter.removeBatchObservableCallback(collect, instruments));
}
