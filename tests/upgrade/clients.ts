import { setTimeout as delay } from 'node:timers/promises';
import type * as sdk from '@zkl/client-sdk';
import type * as locks from '@zkl/client-sdk/recipes/lock';

/** The SDK of some release. */
export type Sdk = Pick<typeof sdk, 'createClient'> & Pick<typeof locks, 'Lock'>;

const PATHS_A_CLIENT = 4;
const TICK_MS = 5;
/** Longer than any change takes, also where many programs share the machine. */
const SESSION_TIMEOUT_MS = 30_000;

/** What the clients have to show in the end. */
export interface ClientsReport {
  readonly writes: number;
  /** What went wrong: a call that failed, a write that was lost or done twice, a change that a watch left out. */
  readonly faults: readonly string[];
  /** How often the watch started over from the current state, after its first event. */
  readonly resets: number;
}

/**
 * Clients as an application has them: they write at a steady rate, each write on condition that the one
 * before it was done exactly once; one of them holds a lock, another waits for it, and a third watches.
 */
export class Clients {
  /** Those that write. */
  readonly #clients: readonly sdk.Client[];
  /**
   * It does not write: a server of release 0.1 forgets a stream for which it has 256 KiB of events
   * at a time, as after a moment in which a busy machine did not run it.
   */
  readonly #watcher: sdk.Client;
  readonly #faults: string[] = [];
  /** By path: the version after the last write that was sent, and after the last that was acknowledged. */
  readonly #sent = new Map<string, number>();
  readonly #acknowledged = new Map<string, number>();
  readonly #told = new Map<string, number>();
  readonly #underWay = new Set<Promise<void>>();
  readonly #waiting = new AbortController();
  #lastMs = performance.now();
  #longestMs = 0;
  #running: Promise<void> | undefined;
  #isStopped = false;
  #holding: locks.Holding | undefined;
  #watching: Promise<void> | undefined;
  #writes = 0;
  #resets = 0;
  #hasEvents = false;

  private constructor(clients: readonly sdk.Client[], watcher: sdk.Client) {
    this.#clients = clients;
    this.#watcher = watcher;
  }

  /** @param rate - Writes a second, of all clients together. */
  static async start(
    { createClient, Lock }: Sdk,
    endpoints: readonly string[],
    { count = 8, rate }: { readonly count?: number; readonly rate: number },
  ): Promise<Clients> {
    const clients = Array.from({ length: count }, () => createClient({ endpoints }));
    const all = new Clients(clients, createClient({ endpoints }));
    const [first, second] = clients as [sdk.Client, sdk.Client];
    await first.create('/load');
    await Promise.all(all.#paths().map(([client, path]) => client.create(path, 'first')));
    await all.#hold(Lock, first, second);
    await all.#watch(all.#watcher);
    all.#running = all.#write(rate);
    return all;
  }

  /** The longest time without an acknowledgement since this was last asked. */
  takeLongestGapMs(): number {
    const longestMs = Math.max(this.#longestMs, performance.now() - this.#lastMs);
    this.#longestMs = 0;
    return longestMs;
  }

  /** Ends the writes, and looks at what they have left. */
  async finish(): Promise<ClientsReport> {
    this.#isStopped = true;
    await this.#running;
    await Promise.all(this.#underWay);
    const [client] = this.#clients as [sdk.Client];
    for (const [, path] of this.#paths()) {
      const found = await client.get(path);
      const [version, text] = [found.stat.version, found.text()];
      const acknowledged = this.#acknowledged.get(path) ?? 0;
      if (version !== acknowledged || (version > 0 && text !== `${version}`))
        this.#faults.push(`${path} has version ${version} and "${text}", after ${acknowledged} writes`);
    }
    if (this.#holding?.signal.aborted !== false) this.#faults.push('the lock was lost');
    await this.#comeToEndOfWatch();
    return { writes: this.#writes, faults: this.#faults, resets: this.#resets };
  }

  async close(): Promise<void> {
    this.#isStopped = true;
    this.#waiting.abort();
    await Promise.all([...this.#clients, this.#watcher].map((client) => client.close()));
    await this.#watching;
  }

  /** Paths with the client that alone writes them. */
  #paths(): [sdk.Client, string][] {
    return this.#clients.flatMap((client, at) =>
      Array.from({ length: PATHS_A_CLIENT }, (_, n): [sdk.Client, string] => [client, `/load/${at}-${n}`]),
    );
  }

  /** At a steady rate, whatever waits for its answer: as many programs do that do not know of each other. */
  async #write(rate: number): Promise<void> {
    const paths = this.#paths();
    const startedMs = performance.now();
    this.#lastMs = startedMs;
    for (let count = 0; !this.#isStopped; await delay(TICK_MS)) {
      const due = Math.floor(((performance.now() - startedMs) * rate) / 1_000);
      for (; count < due; count++) this.#set(...(paths[count % paths.length] as [sdk.Client, string]));
    }
  }

  #set(client: sdk.Client, path: string): void {
    const version = this.#sent.get(path) ?? 0;
    this.#sent.set(path, version + 1);
    const call = client.set(path, `${version + 1}`, { version }).then(
      ({ stat }) => this.#onAcknowledged(path, stat.version),
      (error: unknown) => void this.#faults.push(`${path}, write ${version + 1}: ${String(error)}`),
    );
    this.#underWay.add(call);
    void call.then(() => this.#underWay.delete(call));
  }

  #onAcknowledged(path: string, version: number): void {
    const nowMs = performance.now();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
    this.#writes++;
    this.#acknowledged.set(path, version);
  }

  async #hold(Lock: Sdk['Lock'], holder: sdk.Client, other: sdk.Client): Promise<void> {
    this.#holding = await new Lock(await holder.session({ timeoutMs: SESSION_TIMEOUT_MS }), '/lock').acquire();
    const waiter = new Lock(await other.session({ timeoutMs: SESSION_TIMEOUT_MS }), '/lock');
    waiter.acquire({ signal: this.#waiting.signal }).then(
      () => this.#faults.push('two hold the lock'),
      (error: unknown) => {
        if (!this.#waiting.signal.aborted) this.#faults.push(`who waits for the lock: ${String(error)}`);
      },
    );
  }

  async #watch(client: sdk.Client): Promise<void> {
    const watch = client.watch('/load', { scope: 'subtree', stat: true, bufferMax: 1_000_000 });
    await watch.ready();
    this.#watching = (async () => {
      for await (const event of watch) this.#onEvent(event);
    })().catch((error: unknown) => {
      // Clients of release 0.1 end a watch so when they are closed.
      if (!this.#waiting.signal.aborted) this.#faults.push(`the watch: ${String(error)}`);
    });
  }

  #onEvent(event: sdk.WatchEvent): void {
    if (event.type === 'reset' && this.#hasEvents) this.#resets++;
    this.#hasEvents = true;
    if (event.type === 'reset') {
      for (const { path, stat } of event.nodes) this.#told.set(path, stat.version);
      return;
    }
    const [before, now] = [this.#told.get(event.path) ?? 0, event.stat?.version ?? -1];
    if (now !== before + 1) this.#faults.push(`the watch tells of version ${now} of ${event.path} after ${before}`);
    this.#told.set(event.path, now);
  }

  async #comeToEndOfWatch(): Promise<void> {
    const isBehind = (): boolean => [...this.#acknowledged].some(([path, version]) => this.#told.get(path) !== version);
    for (let tries = 0; isBehind() && tries < 2_000; tries++) await delay(5);
    if (isBehind()) this.#faults.push('the watch does not tell of the last writes');
  }
}
