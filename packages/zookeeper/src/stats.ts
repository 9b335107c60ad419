import { OP } from './protocol.ts';

/** The figures for metrics. Counters start at zero with each run of the server. */
export interface FrontEndStats {
  /** Requests received, by the name of the operation. Other codes count as `unknown`. */
  readonly requests: ReadonlyMap<string, number>;
  /** Open connections. */
  readonly connections: number;
  /** Watched paths, counted once for each connection that watches them. */
  readonly watches: number;
  /** Responses larger than the Java client accepts by default. */
  readonly oversizedResponses: number;
  /** Connect requests that did not lead to a session. */
  readonly refusedConnects: number;
}

const NAMES: ReadonlyMap<number, string> = new Map(Object.entries(OP).map(([name, op]) => [op, name]));

/** The counters that all connections update. */
export class Counters {
  readonly requests = new Map<string, number>();
  framesReceived = 0;
  framesSent = 0;
  oversizedResponses = 0;
  refusedConnects = 0;
  #responses = 0;
  #latencyMsSum = 0;
  #latencyMsMin = Infinity;
  #latencyMsMax = 0;

  onRequest(op: number): void {
    const name = NAMES.get(op) ?? 'unknown';
    this.requests.set(name, (this.requests.get(name) ?? 0) + 1);
  }

  onResponse(latencyMs: number): void {
    this.#responses += 1;
    this.#latencyMsSum += latencyMs;
    if (latencyMs < this.#latencyMsMin) this.#latencyMsMin = latencyMs;
    if (latencyMs > this.#latencyMsMax) this.#latencyMsMax = latencyMs;
  }

  /** Latencies in milliseconds, formatted like ZooKeeper's: only the average has a fraction. */
  get latency(): { readonly min: number; readonly average: string; readonly max: number } {
    if (this.#responses === 0) return { min: 0, average: '0.0', max: 0 };
    const average = (this.#latencyMsSum / this.#responses).toFixed(4);
    return { min: Math.floor(this.#latencyMsMin), average, max: Math.ceil(this.#latencyMsMax) };
  }
}
