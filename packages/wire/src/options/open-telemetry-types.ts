// What client and server use of OpenTelemetry. It is declared here, so that their types compile
// for programs that do not have @opentelemetry/api.

/** The attributes of a span or a measurement. Undefined values are omitted. */
export type TelemetryAttributes = Record<string, string | number | boolean | undefined>;

/** The part of OpenTelemetry's `Span` that zkl uses. */
export interface TelemetrySpan {
  isRecording(): boolean;
  setAttributes(attributes: TelemetryAttributes): unknown;
  setStatus(status: { code: number }): unknown;
  end(): void;
}

/** The part of OpenTelemetry's `Tracer` that zkl uses. */
export interface TelemetryTracer {
  startSpan(name: string, options?: { kind?: number }, context?: unknown): TelemetrySpan;
}

export interface InstrumentOptions {
  description?: string;
  unit?: string;
  advice?: { explicitBucketBoundaries?: number[] };
}

export type BatchCallback = (result: {
  observe(instrument: unknown, value: number, attributes?: TelemetryAttributes): void;
}) => void | Promise<void>;

/** The part of OpenTelemetry's `Meter` that zkl uses. */
export interface TelemetryMeter {
  createHistogram(
    name: string,
    options?: InstrumentOptions,
  ): { record(value: number, attributes?: TelemetryAttributes): void };
  createCounter(
    name: string,
    options?: InstrumentOptions,
  ): { add(value: number, attributes?: TelemetryAttributes): void };
  createObservableGauge(name: string, options?: InstrumentOptions): unknown;
  createObservableCounter(name: string, options?: InstrumentOptions): unknown;
  addBatchObservableCallback(callback: BatchCallback, instruments: unknown[]): void;
  removeBatchObservableCallback(callback: BatchCallback, instruments: unknown[]): void;
}

/**
 * The OpenTelemetry destinations for spans and metrics, which never contain values, credentials or
 * write ids.
 */
export interface Telemetry {
  /** Such as `trace.getTracer('zkl')` of `@opentelemetry/api`. Default: no spans. */
  readonly tracer?: TelemetryTracer | undefined;
  /** Such as `metrics.getMeter('zkl')` of `@opentelemetry/api`. Default: no metrics. */
  readonly meter?: TelemetryMeter | undefined;
  /**
   * Records znode paths on spans. Paths may contain sensitive data, such as customer names.
   * Default: false.
   */
  readonly paths?: boolean | undefined;
}

/** Histogram buckets in seconds: a write takes about half a millisecond, an election a second. */
export const DURATION_BUCKETS_S = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** OpenTelemetry's `SpanStatusCode.ERROR`. */
const STATUS_ERROR = 2;

/** Marks a span as failed. The error message is not recorded, because it may contain paths. */
export function failSpan(span: TelemetrySpan, code: string): void {
  span.setAttributes({ 'error.type': code });
  span.setStatus({ code: STATUS_ERROR });
}

/**
 * Calls a tracer or a meter and ignores any exception, so that telemetry cannot break the operation
 * that it observes.
 */
export function quietly<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

/**
 * Validates a {@link Telemetry} option. Returns a description of the problem, or undefined if it is
 * valid.
 */
export function telemetryProblem(given: unknown, moreNames: readonly string[] = []): string | undefined {
  if (typeof given !== 'object' || given === null) return 'telemetry must be an object';
  const names = ['tracer', 'meter', 'paths', ...moreNames];
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown !== undefined) return `telemetry has no option ${unknown}; its options are ${names.join(', ')}`;
  const { tracer, meter, paths } = given as Telemetry;
  if (tracer !== undefined && typeof tracer?.startSpan !== 'function')
    return 'tracer must be an OpenTelemetry Tracer, as returned by getTracer()';
  if (meter !== undefined && typeof meter?.createHistogram !== 'function')
    return 'meter must be an OpenTelemetry Meter, as returned by getMeter()';
  return paths === undefined || typeof paths === 'boolean' ? undefined : 'paths must be a boolean';
}
