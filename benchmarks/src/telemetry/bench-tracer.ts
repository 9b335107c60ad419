import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import {
  BatchSpanProcessor,
  NodeTracerProvider,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  type SpanExporter,
} from '@opentelemetry/sdk-trace-node';
import type { TelemetryOptions } from '@zkl/client-sdk';
import { ReleaseSource } from '../../../tests/upgrade/release-source.js';
import { withCluster } from '../bench-cluster.js';
import { builtSdk } from '../locks/built-sdk.js';
import { Cleanup } from '../locks/cleanup.js';
import type { Sdk } from '../locks/zkl.js';
import { WriteLoad } from '../write-load.js';
import { compareInTurns, LOAD, median, type Side, type TurnOptions } from './turns.js';

/** Options of `bench tracer`. */
export interface BenchTracerOptions extends TurnOptions {
  readonly inFlight: number;
  /** Measures the client of this commit, too. */
  readonly beside?: string | undefined;
}

const KEPT = 0.01;
const NOWHERE: SpanExporter = { export: (_, done) => done({ code: 0 }), shutdown: async () => undefined };

/**
 * What the real SDK of OpenTelemetry costs the calls of a client. Each call begins a trace. What a
 * program pays whatever it traces, the context manager and the export, is left out.
 */
export async function benchTracer(options: BenchTracerOptions, print: (line: string) => void): Promise<void> {
  await withCluster({ servers: 3 }, async ({ endpoints }) => {
    await using cleanup = new Cleanup();
    const sideOf = async (name: string, telemetry?: TelemetryOptions, sdk?: Sdk): Promise<Side> => {
      // A copy for each side: V8 optimises code for what it has seen.
      const { createClient } = sdk ?? (await builtSdk(cleanup));
      const makeClient = () => createClient({ endpoints, ...(telemetry && { telemetry }) });
      const load = await WriteLoad.start({ ...LOAD, inFlight: options.inFlight, endpoints, makeClient });
      cleanup.defer(() => load[Symbol.asyncDispose]());
      return { name, load, cpuMs: ownCpuMs };
    };
    const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
    const meter = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter })] }).getMeter('zkl');
    const sides = [
      await sideOf('no telemetry'),
      await sideOf('shouldTrace keeps 1 %', { tracer: tracerKeeping(1), shouldTrace: () => Math.random() < KEPT }),
      await sideOf('the sampler keeps 1 %', { tracer: tracerKeeping(KEPT) }),
      await sideOf('a meter', { meter }),
    ];
    if (options.beside !== undefined) {
      const source = await ReleaseSource.of(options.beside);
      cleanup.defer(() => source.remove());
      const sdk = (await import(await source.module('client-sdk', ['@zkl/client-sdk']))) as Sdk;
      sides.push(await sideOf(`the client of ${options.beside}`, undefined, sdk));
    }
    print(`three servers, ${options.inFlight} in flight; the CPU is the client's`);
    await compareInTurns(sides, options, print);
    print(`a span that the sampler drops, without zkl: ${droppedSpanUs().toFixed(2)} µs`);
  });
}

function tracerKeeping(share: number) {
  const sampler = new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(share) });
  return new NodeTracerProvider({ sampler, spanProcessors: [new BatchSpanProcessor(NOWHERE)] }).getTracer('zkl');
}

async function ownCpuMs(): Promise<number> {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function droppedSpanUs(): number {
  const tracer = tracerKeeping(0);
  const spans = 20_000;
  const turn = (): number => {
    const startedMs = performance.now();
    for (let at = 0; at < spans; at++) tracer.startSpan('dropped');
    return ((performance.now() - startedMs) / spans) * 1_000;
  };
  return median(Array.from({ length: 11 }, turn));
}
