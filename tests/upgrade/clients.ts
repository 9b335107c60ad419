import { setTimeout as delay } from 'node:timers/promises';
import type * as sdk from '@zkl/client-sdk';
import type * as locks from '@zkl/client-sdk/recipes/lock';

/** The SDK's functions that the upgrade tests use, from any release. */
export type Sdk = Pick<typeof sdk, 'createClient'> & Pick<typeof locks, 'Lock'>;

const PATHS_PER_CLIENT = 4;
const TICK_MS = 5;
/** A session timeout that is longer than any server restart, even on a busy machine. */
export const SESSION_TIMEOUT_MS = 30_000;

/** The clients' results at the end of an upgrade trial. */
export interface ClientsReport {
  readonly writes: number;
  /**
   * The problems found: failed calls, lost or repeated writes, and changes that the watch missed.
   */
  readonly faults: readonly string[];
  /** The number of times that the watch was reset to the current state after its first event. */
  readonly resets: number;
}

/**
 * The load for an upgrade trial. Clients write at a steady rate, with version checks that detect
 * lost and repeated writes. One client also holds a lock, another waits for it, and a third
 * watches.
 */
export class Clients {
  /** The clients that write during the upgrade. */
  readonly #clients: readonly sdk.Client[];
  /**
   * The watching client does not write, because a server of release 0.1 drops a stream once 256 KiB
   * of events are queued for it, which can happen on a busy machine.
   */
  readonly #watcher: sdk.Client;
  /** The prefix of all paths. */
  readonly #root: string;
  readonly #faults: string[] = [];
  /**
   * By path: the version after the last write that was sent, and after the last that was
   * acknowledged.
   */
  readonly #sent = new Map<string, number>();
  readonly #acknowledged = new Map<string, number>();
  readonly #watchedVersions = new Map<string, number>();
  readonly #inFlight = new Set<Promise<void>>();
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

  private constructor(clients: readonly sdk.Client[], watcher: sdk.Client, root: string) {
    this.#root = root;
    this.#clients = clients;
    this.#watcher = watcher;
  }

  /** @param rate - The total writes per second of all clients. */
  static async start(
    { createClient, Lock }: Sdk,
    endpoints: readonly string[],
    { count = 8, rate, root = '/' }: { readonly count?: number; readonly rate: number; readonly root?: string },
  ): Promise<Clients> {
    const clients = Array.from({ length: count }, () => createClient({ endpoints }));
    const all = new Clients(clients, createClient({ endpoints }), root);
    const [first, second] = clients as [sdk.Client, sdk.Client];
    await first.create(`${root}load`);
    await Promise.all(all.#paths().map(([client, path]) => client.create(path, 'first')));
    await all.#hold(Lock, first, second);
    await all.#watch(all.#watcher);
    all.#running = all.#write(rate);
    return all;
  }

  /** Returns the longest time without an acknowledged write since the last call. */
  takeLongestGapMs(): number {
    const longestMs = Math.max(this.#longestMs, performance.now() - this.#lastMs);
    this.#longestMs = 0;
    return longestMs;
  }

  /** Stops the writes, and checks the final state of the znodes, the lock and the watch. */
  async finish(): Promise<ClientsReport> {
    this.#isStopped = true;
    await this.#running;
    await Promise.all(this.#inFlight);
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
    // A client stays open for a lock that is still held.
    this.#holding?.release().catch(() => undefined);
    await Promise.all([...this.#clients, this.#watcher].map((client) => client.close()));
    await this.#watching;
  }

  /** Returns each path with the one client that writes to it. */
  #paths(): [sdk.Client, string][] {
    return this.#clients.flatMap((client, at) =>
      Array.from({ length: PATHS_PER_CLIENT }, (_, n): [sdk.Client, string] => [
        client,
        `${this.#root}load/${at}-${n}`,
      ]),
    );
  }

  /** Sends writes at a fixed rate without waiting for responses, like many independent clients. */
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
    this.#inFlight.add(call);
    void call.then(() => this.#inFlight.delete(call));
  }

  #onAcknowledged(path: string, version: number): void {
    const nowMs = performance.now();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
    this.#writes++;
    this.#acknowledged.set(path, version);
  }

  async #hold(Lock: Sdk['Lock'], holder: sdk.Client, other: sdk.Client): Promise<void> {
    const path = `${this.#root}lock`;
    this.#holding = await new Lock(await holder.session({ timeoutMs: SESSION_TIMEOUT_MS }), path).acquire();
    const waiter = new Lock(await other.session({ timeoutMs: SESSION_TIMEOUT_MS }), path);
    waiter.acquire({ signal: this.#waiting.signal }).then(
      () => this.#faults.push('two hold the lock'),
      (error: unknown) => {
        if (!this.#waiting.signal.aborted) this.#faults.push(`who waits for the lock: ${String(error)}`);
      },
    );
  }

  async #watch(client: sdk.Client): Promise<void> {
    const watch = client.watch(`${this.#root}load`, { scope: 'subtree', stat: true, bufferMax: 1_000_000 });
    await watch.ready();
    this.#watching = (async () => {
      for await (const event of watch) this.#onEvent(event);
    })().catch((error: unknown) => {
      // Ignore the error after `close`, with which clients of release 0.1 end their watches.
      if (!this.#waiting.signal.aborted) this.#faults.push(`the watch: ${String(error)}`);
    });
  }

  #onEvent(event: sdk.WatchEvent): void {
    if (event.type === 'reset' && this.#hasEvents) this.#resets++;
    this.#hasEvents = true;
    if (event.type === 'reset') {
      for (const { path, stat } of event.nodes) this.#watchedVersions.set(path, stat.version);
      return;
    }
    const [before, now] = [this.#watchedVersions.get(event.path) ?? 0, event.stat?.version ?? -1];
    if (now !== before + 1) this.#faults.push(`the watch tells of version ${now} of ${event.path} after ${before}`);
    this.#watchedVersions.set(event.path, now);
  }

  async #comeToEndOfWatch(): Promise<void> {
    const isBehind = (): boolean =>
      [...this.#acknowledged].some(([path, version]) => this.#watchedVersions.get(path) !== version);
    for (let tries = 0; isBehind() && tries < 2_000; tries++) await delay(5);
    if (isBehind()) this.#faults.push('the watch does not tell of the last writes');
  }
}
