/**
 * The load generator behind `zkl bench`. It keeps a fixed number of requests in flight and records
 * their latencies in constant memory.
 */

import { createHistogram } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { isZklError, type Client } from '@zkl/client-sdk';

/** Which requests a load sends. */
export type LoadKind = 'writes' | 'reads' | 'mixed';

/** Describes a load. The znodes must already exist. */
export interface LoadOptions {
  readonly kind: LoadKind;
  /** The requests are spread across these clients. */
  readonly clients: readonly Client[];
  /** Concurrent requests, across all clients. */
  readonly inFlight: number;
  /** The znodes to write and read, in round-robin order. */
  readonly paths: readonly string[];
  readonly value: Uint8Array;
  readonly consistency: 'linearizable' | 'local';
  /** Percentage of reads in a mixed load. */
  readonly readsPercent: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  /** Stops the load early. The result covers the requests completed until then. */
  readonly signal: AbortSignal;
}

/** Latencies and errors of the reads, or of the writes, that completed after the warm-up. */
export class Operations {
  /** In microseconds. */
  readonly durations = createHistogram();
  /** Calls that failed, by the error's code. */
  readonly errors = new Map<string, number>();

  onError(code: string): void {
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
  }

  get errorCount(): number {
    return [...this.errors.values()].reduce((sum, count) => sum + count, 0);
  }
}

/** The measurements of a load. */
export interface LoadResult {
  readonly writes: Operations;
  readonly reads: Operations;
  /** Duration of the measurement, excluding the warm-up. */
  readonly elapsedMs: number;
}

/** Pause after a failed request, to avoid flooding a cluster that rejects requests immediately. */
const PAUSE_AFTER_ERROR_MS = 10;

/**
 * Runs a closed-loop load: each request starts when an earlier one completes. Failed requests are
 * counted, not thrown. Resolves when the last request has completed.
 */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const { clients, inFlight, signal } = options;
  const fromMs = performance.now() + options.warmupMs;
  const untilMs = fromMs + options.durationMs;
  const result = { writes: new Operations(), reads: new Operations() };
  let next = 0;
  const slot = async (client: Client): Promise<void> => {
    for (let begunMs = performance.now(); begunMs < untilMs && !signal.aborted;) {
      const number = next++;
      const isRead = readsAt(options, number);
      const code = await outcomeOf(call(options, client, number, isRead));
      const endedMs = performance.now();
      const operations = isRead ? result.reads : result.writes;
      if (endedMs >= fromMs) {
        if (code === undefined) operations.durations.record(Math.ceil((endedMs - begunMs) * 1_000) || 1);
        else operations.onError(code);
      }
      if (code !== undefined) await delay(PAUSE_AFTER_ERROR_MS);
      begunMs = performance.now();
    }
  };
  await Promise.all(Array.from({ length: inFlight }, (_, index) => slot(clients[index % clients.length] as Client)));
  return { ...result, elapsedMs: Math.max(0, performance.now() - fromMs) };
}

/** Whether request `number` is a read. Reads and writes are interleaved evenly. */
function readsAt({ kind, readsPercent }: LoadOptions, number: number): boolean {
  if (kind !== 'mixed') return kind === 'reads';
  return Math.floor(((number + 1) * readsPercent) / 100) > Math.floor((number * readsPercent) / 100);
}

function call(options: LoadOptions, client: Client, number: number, isRead: boolean): Promise<unknown> {
  const path = options.paths[number % options.paths.length] as string;
  return isRead ? client.get(path, { consistency: options.consistency }) : client.set(path, options.value);
}

/**
 * Returns the error code of a failed request, or undefined. Rethrows errors other than ZklError.
 */
async function outcomeOf(running: Promise<unknown>): Promise<string | undefined> {
  try {
    await running;
    return undefined;
  } catch (error) {
    if (isZklError(error)) return error.code;
    throw error;
  }
}
