import type { Telemetry } from '@zkl/wire';

/** Where the spans and metrics of a client go: see docs/operating/telemetry.md. */
export interface TelemetryOptions extends Telemetry {
  /**
   * Is asked before each span, in the caller's context; false makes none. That costs less than a
   * span which the tracer's sampler drops. Metrics are not affected. Default: always true.
   */
  readonly shouldTrace?: (() => boolean) | undefined;
}
