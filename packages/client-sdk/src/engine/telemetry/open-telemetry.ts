/**
 * Reports a client's calls and locks to OpenTelemetry without depending on its packages. The rest
 * of the client sees only `ClientObserver`, so a client without telemetry pays nothing for it.
 */

import { failSpan, quietly, telemetryProblem, type TelemetrySpan, type TelemetryTracer } from '@zkl/wire';
import type { TelemetryOptions } from '../../base/api/telemetry-options.ts';
import { badArguments } from '../../base/options/validate.ts';
import type { Operation } from '../shared/pipeline-operation.ts';
import { ClientInstruments, LOCK_HOLD, LOCK_WAIT } from './client-instruments.ts';
import type { ClientObserver, ObservedRun } from '../shared/client-observer.ts';
import { Observation } from './span-metrics-recorder.ts';

/** Span options, with the numeric values of OpenTelemetry's `SpanKind`. */
const INTERNAL = { kind: 0 };
const CLIENT = { kind: 2 };

/** OpenTelemetry's tracers have this method, but the option `tracer` does not demand it. */
interface ActivatingTracer extends TelemetryTracer {
  startActiveSpan?(name: string, options: object, fn: (span: TelemetrySpan) => void): void;
}

/**
 * Separates the option `telemetry` from the other options of `createClient`.
 *
 * @throws {@link BadArgumentsError}
 */
export function splitTelemetry(input: unknown): { readonly rest: unknown; readonly observer?: ClientObserver } {
  if (typeof input !== 'object' || input === null) return { rest: input };
  const { telemetry, ...rest } = input as { telemetry?: TelemetryOptions };
  if (telemetry === undefined) return { rest };
  const problem = telemetryProblem(telemetry, ['shouldTrace']);
  if (problem !== undefined) {
    throw badArguments(problem, "Pass telemetry: { tracer: trace.getTracer('zkl'), meter: metrics.getMeter('zkl') }");
  }
  if (telemetry.shouldTrace !== undefined && typeof telemetry.shouldTrace !== 'function') {
    throw badArguments('shouldTrace is not a function', 'Pass a function that returns whether to create a span');
  }
  return { rest, observer: new OpenTelemetry(telemetry) };
}

/**
 * Creates spans and measurements. It runs in the caller's context, which supplies the parent span.
 */
class OpenTelemetry implements ClientObserver {
  readonly #options: TelemetryOptions;
  readonly #instruments: ClientInstruments | undefined;

  constructor(options: TelemetryOptions) {
    const { meter } = options;
    this.#options = options;
    this.#instruments = meter && quietly(() => new ClientInstruments(meter));
  }

  onOperation({ body, path }: Operation): Observation | undefined {
    if (body.kind === 'control') return undefined;
    const { kind } = body.kind === 'write' ? body.command : body.query;
    // Skip the poll behind `client.state`, which has no path and is not an application's call.
    return kind === 'exists' && path === undefined ? undefined : this.#begin(kind, path, CLIENT);
  }

  onQuestion<T>(method: string, path: string | undefined, answer: Promise<T>): Promise<T> {
    const kind = method.charAt(0).toLowerCase() + method.slice(1);
    return this.#begin(kind, path, CLIENT)?.until(answer) ?? answer;
  }

  onLockWait<T>(path: string, acquired: Promise<T>): Promise<T> {
    return this.#begin(LOCK_WAIT, path, INTERNAL)?.until(acquired) ?? acquired;
  }

  onLockHeld(path: string, token: bigint): ((isLost: boolean) => void) | undefined {
    const observation = this.#begin(LOCK_HOLD, path, INTERNAL, token);
    return observation && ((isLost) => observation.end(isLost ? 'LOCK_LOST' : 'OK'));
  }

  /** A run has no caller, so its span is a root, and the parent of the spans inside the run. */
  onJobRun({ name, scheduledAt, attempts }: ObservedRun, call: () => Promise<void>): Promise<void> {
    const tracer: ActivatingTracer | undefined = this.#options.tracer;
    const attributes = {
      'zkl.job.name': name,
      'zkl.job.scheduled_at': new Date(scheduledAt).toISOString(),
      'zkl.job.attempt': attempts,
    };
    const options = { ...INTERNAL, root: true, attributes };
    let result: Promise<void> | undefined;
    const callIn = (span: TelemetrySpan): void => {
      result = call();
      void result.catch(() => quietly(() => failSpan(span, 'JOB_FAILED'))).then(() => quietly(() => span.end()));
    };
    quietly(() => {
      if (tracer?.startActiveSpan !== undefined) tracer.startActiveSpan('zkl job', options, callIn);
      else if (tracer !== undefined) callIn(tracer.startSpan('zkl job', options));
    });
    return result ?? call();
  }

  #begin(kind: string, path: string | undefined, options: typeof CLIENT, token?: bigint): Observation | undefined {
    const span = this.#startSpan(kind, path, options);
    if (token !== undefined) quietly(() => span?.setAttributes({ 'zkl.lock.token': String(token) }));
    if (span === undefined && this.#instruments === undefined) return undefined;
    return new Observation(kind, span, this.#instruments);
  }

  /** Starts a span. Attributes are set only if the sampler keeps it. */
  #startSpan(kind: string, path: string | undefined, options: typeof CLIENT): TelemetrySpan | undefined {
    const { tracer, paths, shouldTrace } = this.#options;
    try {
      if (tracer === undefined || (shouldTrace !== undefined && !shouldTrace())) return undefined;
      const span = tracer.startSpan(`zkl ${kind}`, options);
      if (!span.isRecording()) return undefined;
      if (options === CLIENT) span.setAttributes({ 'db.system.name': 'zkl', 'db.operation.name': kind });
      if (paths === true) span.setAttributes({ 'zkl.path': path });
      return span;
    } catch {
      return undefined;
    }
  }
}
