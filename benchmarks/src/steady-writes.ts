import type { ProcessCluster } from '@zkl/cli/cluster';
import { createClient, type Client } from '@zkl/client-sdk';

const ZNODES = 100;
const IN_FLIGHT_MAX = 4_000;

/** Writes at a fixed rate, and measures the pauses between acknowledgements. */
export class SteadyWrites implements AsyncDisposable {
  readonly #client: Client;
  readonly #timer: NodeJS.Timeout;
  readonly #startedMs = performance.now();
  #acknowledged = 0;
  #acknowledgedAtMs = this.#startedMs;
  #longestGapMs = 0;
  #failure: unknown;

  private constructor(client: Client, rate: number, value: Uint8Array) {
    this.#client = client;
    const onFailure = (error: unknown): void => void (this.#failure ??= error);
    const onAcknowledged = (): void => this.#onAcknowledged();
    let sent = 0;
    this.#timer = setInterval(() => {
      const due = ((performance.now() - this.#startedMs) * rate) / 1_000;
      while (sent < due && sent - this.#acknowledged < IN_FLIGHT_MAX)
        client.set(`/steady-${sent++ % ZNODES}`, value).then(onAcknowledged, onFailure);
    }, 1);
  }

  /** @param rate - Writes per second. */
  static async start(
    endpoints: readonly string[],
    rate: number,
    valueBytes: number,
    tls?: ProcessCluster['tls'],
  ): Promise<SteadyWrites> {
    const client = createClient({ endpoints, tls, timeoutMs: 60_000 });
    await Promise.all(Array.from({ length: ZNODES }, (_, index) => client.create(`/steady-${index}`)));
    return new SteadyWrites(client, rate, new Uint8Array(valueBytes));
  }

  /** The acknowledgements per second so far. */
  get rate(): number {
    return (this.#acknowledged * 1_000) / (performance.now() - this.#startedMs);
  }

  /** The longest time without an acknowledgement since the last call. Throws if a write failed. */
  takeLongestGapMs(): number {
    if (this.#failure !== undefined) throw new Error('a write has failed', { cause: this.#failure });
    const longestMs = Math.max(this.#longestGapMs, performance.now() - this.#acknowledgedAtMs);
    this.#longestGapMs = 0;
    return longestMs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await this.#client.close();
  }

  #onAcknowledged(): void {
    const nowMs = performance.now();
    this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#acknowledgedAtMs);
    this.#acknowledgedAtMs = nowMs;
    this.#acknowledged++;
  }
}
