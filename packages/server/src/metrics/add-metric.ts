import { Counter, Gauge, type Registry } from '@prometheus-io/client';

type Series = readonly [labels: Readonly<Record<string, string>>, value: number];

/**
 * Registers a metric whose series are read at each scrape. It is a counter if its name ends with
 * `_total`, and otherwise a gauge. A scrape calls all `read` functions in registration order.
 */
export function addLabelledMetric(
  registry: Registry,
  name: string,
  help: string,
  labelNames: readonly string[],
  read: () => readonly Series[] | Promise<readonly Series[]>,
): void {
  const collect = async (): Promise<void> => {
    const all = await read();
    metric.reset();
    // Without labels, `reset` leaves a series with the value 0.
    if (labelNames.length === 0) metric.remove();
    for (const [labels, value] of all) {
      if (metric instanceof Gauge) metric.set(labels, value);
      else metric.inc(labels, value);
    }
  };
  const settings = { name, help, labelNames, registers: [registry], collect };
  const metric: Counter<string> | Gauge<string> = name.endsWith('_total') ? new Counter(settings) : new Gauge(settings);
}

/** As `addLabelledMetric`, for one series without labels. `undefined` leaves it out of a scrape. */
export function addMetric(
  registry: Registry,
  name: string,
  help: string,
  read: () => number | undefined | Promise<number | undefined>,
): void {
  addLabelledMetric(registry, name, help, [], async () => {
    const value = await read();
    return value === undefined ? [] : [[{}, value]];
  });
}
