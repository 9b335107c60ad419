import { createClient, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import { PATIENCE_MS } from '../../support/until.ts';
import type { HistoryRecorder } from '../history/history-recorder.ts';
import type { Actor, ActorContext } from './actor.ts';
import { accountPaths } from './actors/trees.ts';
import { Watcher } from './actors/watchers.ts';
import { Caller, isDone } from './caller.ts';
import { ContendedKeys } from './contended-keys.ts';
import { ALL_PARTS, PINNED_PARTS, watchPlans, type Part } from './workload-parts.ts';
import { Random } from './random.ts';

/** What a {@link Workload} does, and how much. */
export interface WorkloadOptions {
  /** The options with which clients connect to the servers. */
  readonly reach: Pick<NodeClientOptions, 'endpoints' | 'connect'>;
  readonly recorder: HistoryRecorder;
  /** The root of this workload's subtree: a top-level znode such as `/kill-leader`. */
  readonly root: string;
  /** The kinds of clients to run. Default: {@link ALL_PARTS}. */
  readonly parts?: readonly Part[] | undefined;
  /** The servers that each get clients which use no other server. Default: none. */
  readonly pinnedTo?: readonly number[] | undefined;
  /** The maximum number of watchers. Default: one for each of {@link watchPlans}. */
  readonly watchersMax?: number | undefined;
  /** The longest random pause after a call, in milliseconds. 0 disables pauses. Default 20. */
  readonly pauseMsMax?: number | undefined;
  /** The timeout of calls by clients that may use any server, in milliseconds. Default 15,000. */
  readonly timeoutMs?: number | undefined;
  readonly seed?: number | undefined;
}

const PAUSE_MS_MAX = 20;

/**
 * Runs clients that continuously use all features of the SDK, and records their calls and events.
 */
export class Workload implements AsyncDisposable {
  readonly #options: WorkloadOptions;
  readonly #context: ActorContext;
  readonly #stop = new AbortController();
  readonly #clients: Client[] = [];
  readonly #watchers: Watcher[] = [];
  #acts: Promise<unknown> = Promise.resolve();
  #failure: Error | undefined;
  #added = 0;

  private constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#context = {
      root: options.root,
      keys: new ContendedKeys(`${options.root}/keys`),
      recorder: options.recorder,
      random: new Random(options.seed ?? 1),
      signal: this.#stop.signal,
      pauseMsMax: options.pauseMsMax ?? PAUSE_MS_MAX,
      timeoutMs: options.timeoutMs ?? 15_000,
    };
  }

  /** Creates the workload's znodes, and starts its clients. */
  static async start(options: WorkloadOptions): Promise<Workload> {
    const workload = new Workload(options);
    try {
      await workload.#prepare();
      await workload.#begin();
    } catch (error) {
      await workload.#close();
      throw error;
    }
    return workload;
  }

  /** A znode that the workload updates constantly, so that a stale read of it is easy to detect. */
  get busyKey(): string {
    return `${this.#options.root}/counter`;
  }

  get root(): string {
    return this.#options.root;
  }

  /**
   * Whether a client may use any server. Its calls must not fail while a majority is up. Sessions
   * are excluded, because they may expire.
   */
  isRoamer(client: string): boolean {
    return !client.startsWith('pinned-') && !client.startsWith('added-') && !client.includes('/');
  }

  /**
   * Adds an idle client through which a test can make calls that are recorded in the same history.
   *
   * @param options.server - The only server that the client connects to.
   * @param options.timeoutMs - The timeout of each call, and of each attempt.
   */
  addCaller(options: {
    readonly server?: number | undefined;
    readonly timeoutMs: number;
  }): Caller & { readonly client: Client } {
    const { server, timeoutMs } = options;
    const client = this.#client({ server, attemptTimeoutMs: timeoutMs });
    const caller = new Caller(`added-${this.#added++}`, client, this.#options.recorder, { timeoutMs });
    return Object.assign(caller, { client });
  }

  /**
   * Stops the clients, waits for their calls, records the final state, and waits for the watchers
   * to catch up.
   *
   * @throws Any error of a client that is not a response of the cluster.
   */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#acts;
    if (this.#failure !== undefined) throw this.#failure;
    const reader = this.#caller('reader', {});
    await this.#readAll(reader);
    const upTo = BigInt(this.#options.recorder.acknowledged);
    await Promise.all(this.#watchers.map((watcher) => watcher.end(upTo, PATIENCE_MS)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#acts;
    await Promise.all(this.#watchers.map((watcher) => watcher.stop()));
    await this.#close();
  }

  get #parts(): readonly Part[] {
    return this.#options.parts ?? ALL_PARTS;
  }

  async #close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  #client(options: Partial<NodeClientOptions>): Client {
    const client = createClient({ ...this.#options.reach, ...options });
    this.#clients.push(client);
    return client;
  }

  #caller(name: string, options: Partial<NodeClientOptions>, timeoutMs = this.#context.timeoutMs): Caller {
    return new Caller(name, this.#client(options), this.#options.recorder, { timeoutMs });
  }

  async #prepare(): Promise<void> {
    const { root } = this.#context;
    const first = this.#caller('first', {});
    const folders = ['', '/keys', '/sequence', '/trees', '/accounts', '/sessions'];
    const guarded = ['lock', 'election'].map((kind) => `${root}/guarded-${kind}`);
    const made = [
      ...(await inOrder(folders, (name) => first.create(`${root}${name}`))),
      ...(await inOrder(accountPaths(root), (path) => first.create(path, { value: '100 first' }))),
      ...(await inOrder(guarded, (path) => first.create(path))),
      ...(await inOrder(guarded, (path) => first.create(`${path}/token`, { value: '0' }))),
      await first.create(`${root}/counter`, { value: '0' }),
    ];
    if (!made.every(isDone)) throw new Error(`what the workload needs below ${root} could not be made`);
    for (const [index, plan] of watchPlans(this.#context).slice(0, this.#options.watchersMax).entries()) {
      const name = `watcher-${index}`;
      this.#watchers.push(new Watcher(this.#context, name, this.#client({}), plan));
    }
    await Promise.all(this.#watchers.map((watcher) => watcher.start()));
  }

  async #begin(): Promise<void> {
    const acts: Promise<void>[] = [];
    const play = (actor: Actor, name: string, options: Partial<NodeClientOptions>, timeoutMs?: number): void => {
      const client = this.#client(options);
      const caller = new Caller(name, client, this.#options.recorder, {
        timeoutMs: timeoutMs ?? this.#context.timeoutMs,
      });
      acts.push(this.#guard(actor(this.#context, caller, client)));
    };
    for (const { name, actor, count } of this.#parts) {
      for (let index = 0; index < count; index += 1) play(actor, `${name}-${index}`, {});
    }
    for (const server of this.#options.pinnedTo ?? []) {
      for (const { name, actor, timeoutMs } of PINNED_PARTS) play(actor, `${name}-${server}`, { server }, timeoutMs);
    }
    this.#acts = Promise.all(acts);
  }

  async #guard(act: Promise<void>): Promise<void> {
    try {
      await act;
    } catch (error) {
      this.#failure ??= error instanceof Error ? error : new Error(String(error));
      this.#stop.abort();
    }
  }

  /** Reads and records the final state, after all other calls have ended. */
  async #readAll(reader: Caller): Promise<void> {
    const { root } = this.#context;
    for (const folder of ['', '/keys', '/sequence', '/trees', '/accounts', '/sessions']) {
      let startAfter: string | undefined = '';
      while (startAfter !== undefined) {
        const page = await reader.children(`${root}${folder}`, { withData: true, startAfter });
        const last = page.entries?.at(-1);
        startAfter = page.more === true && typeof last === 'object' ? last.name : undefined;
      }
    }
    await reader.multiRead(accountPaths(root), `${root}/accounts`);
    if (this.#parts.some(({ name }) => name === 'register')) await reader.registerRead();
  }
}

async function inOrder<T, R>(items: readonly T[], act: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) results.push(await act(item));
  return results;
}
