import { MeterProvider, MetricReader, type DataPoint, type Histogram } from '@opentelemetry/sdk-metrics';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';

class AskedReader extends MetricReader {
  protected async onShutdown(): Promise<void> {}
  protected async onForceFlush(): Promise<void> {}
}

/** Creates a real OpenTelemetry tracer and meter that record into memory. */
export function recordedTelemetry() {
  const exporter = new InMemorySpanExporter();
  const tracer = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }).getTracer('zkl');
  const reader = new AskedReader();
  const meter = new MeterProvider({ readers: [reader] }).getMeter('zkl');
  const metrics = async () => {
    const { resourceMetrics, errors } = await reader.collect();
    if (errors.length > 0) throw new AggregateError(errors);
    return resourceMetrics.scopeMetrics.flatMap((scope) => scope.metrics);
  };
  const spans = (name = '') => exporter.getFinishedSpans().filter((span) => span.name.endsWith(name));
  return {
    telemetry: { tracer, meter },
    metrics,
    spans,
    /**
     * Returns the sum of a metric's points with these attributes. For a histogram, it sums the
     * counts.
     */
    total: async (name: string, wanted: Record<string, string> = {}): Promise<number> =>
      (await metrics())
        .filter(({ descriptor }) => descriptor.name === name)
        .flatMap(({ dataPoints }) => dataPoints as DataPoint<number | Histogram>[])
        .filter(({ attributes }) => Object.entries(wanted).every(([key, value]) => attributes[key] === value))
        .reduce((sum, { value }) => sum + (typeof value === 'number' ? value : value.count), 0),
    /** Returns all recorded spans and metrics as JSON, to check what an exporter would send. */
    text: async () =>
      JSON.stringify([spans().map((span) => [span.name, span.attributes, span.status, span.events]), await metrics()]),
  };
}

/** The methods of OpenTelemetry that both client and server call. */
export const METHODS = ['startSpan', 'isRecording', 'setAttributes', 'end', 'createHistogram', 'record'];

/** Returns a tracer and a meter whose objects all throw from the method with this name. */
export function throwingAt(method: string) {
  let thrown = 0;
  const anything = new Proxy(
    {},
    {
      get: (_, name) => (): unknown => {
        if (name !== method) return anything;
        thrown += 1;
        throw new Error(`${method} is broken`);
      },
    },
  ) as never;
  return { telemetry: { tracer: anything, meter: anything }, thrown: () => thrown };
}

export async function scrape(url: string): Promise<string> {
  return (await fetch(`${url}/metrics`)).text();
}

/** Returns the sum of a Prometheus metric's samples whose labels contain the given text. */
export function sumOf(text: string, name: string, labels = ''): number {
  const lines = text.split('\n').filter((line) => line.startsWith(`${name}{`) && line.includes(labels));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

export function typesOf(text: string): Map<string, string> {
  return new Map([...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => [name!, type!]));
}
