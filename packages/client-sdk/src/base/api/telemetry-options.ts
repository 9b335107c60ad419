import type { Telemetry } from '@zkl/wire';

/** The destination of a client's spans and metrics: see docs/operating/telemetry.md. */
export interface TelemetryOptions extends Telemetry {
  /**
   * Called before each span, in the caller's context; if it returns false, no span is created. This
   * is cheaper than creating a span that the tracer's sampler then drops. Metrics are not affected.
   * Default: always true.
   */
  readonly shouldTrace?: (() => boolean) | undefined;
}
