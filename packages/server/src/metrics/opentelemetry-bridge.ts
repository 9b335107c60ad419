import { DURATION_BUCKETS_S, quietly, type TelemetryAttributes, type TelemetryMeter } from '@zkl/wire';
import { Counter, Gauge, type Registry } from '@prometheus-io/client';
import type { DurationHistogram } from '../base/duration-histogram.ts';

/**
 * Exports all Prometheus metrics through an OpenTelemetry meter. Names and labels are unchanged, so
 * the same alerts work with both. Returns a function that stops the export.
 */
export function bridgeToMeter(
  meter: TelemetryMeter,
  registry: Registry,
  histograms: readonly DurationHistogram[],
  common: TelemetryAttributes,
): () => void {
  for (const durations of histograms) {
    const advice = { explicitBucketBoundaries: DURATION_BUCKETS_S };
    const histogram = meter.createHistogram(durations.name, { description: durations.help, unit: 's', advice });
    durations.onObserved = (seconds, labels) => quietly(() => histogram.record(seconds, { ...labels, ...common }));
  }
  const observed = new Map<unknown, Counter<string> | Gauge<string>>();
  for (const { name, help: description } of registry.getMetricsAsArray()) {
    const metric = registry.getSingleMetric(name);
    if (metric instanceof Gauge) observed.set(meter.createObservableGauge(name, { description }), metric);
    else if (metric instanceof Counter) observed.set(meter.createObservableCounter(name, { description }), metric);
  }
  return observe(meter, observed, common);
}

/**
 * Reports the counters and gauges whenever the meter collects. The exporter's final collection
 * happens after the server has stopped, so the returned stop function saves a last reading for it
 * and drops all references to the server.
 */
function observe(
  meter: TelemetryMeter,
  observed: Map<unknown, Counter<string> | Gauge<string>>,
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
