import type { Client, WatchEvent, WatchOptions } from '@zkl/client-sdk/web';
import { messageOf } from '../format.ts';
import { nameOf } from '../znode-paths.ts';
import { loadRange } from './load-child-names.ts';
import { covers, updateRange, type NameRange } from './child-name-range.ts';
import type { Listing } from './tree-rows.ts';

/** Changes are collected for this long, because applying a batch copies the list. */
const BATCH_MS = 100;

/** Calls `onEvent` until `options.signal` is aborted, and then resolves. */
export type WatchChanges = (
  client: Client,
  path: string,
  options: WatchOptions & { readonly signal: AbortSignal },
  onEvent: (event: WatchEvent) => void,
) => Promise<void>;

export interface ListEnvironment {
  /** Runs `step` again whenever it ends, while the page is active. Returns how to stop that. */
  readonly repeat: (step: (client: Client, signal: AbortSignal) => Promise<void>) => () => void;
  readonly watch: WatchChanges;
  readonly namesMax: number;
  readonly onChange: () => void;
}

/** The names of one znode's children, kept up to date by a watch. */
export class ChildList implements Listing {
  range: NameRange = { from: '', to: '', names: [] };
  isLoading = true;
  problem: string | undefined;
  readonly #path: string;
  readonly #environment: ListEnvironment;
  /** The number of all children, according to the last page that was loaded. */
  #total = 0;
  #stop: (() => void) | undefined;

  constructor(path: string, environment: ListEnvironment) {
    this.#path = path;
    this.#environment = environment;
    this.startAt('');
  }

  /** Replaces the range by one that starts at this name, or at the first child for `''`. */
  startAt(from: string): void {
    this.stop();
    this.range = { from, to: '', names: [] };
    this.isLoading = true;
    this.#stop = this.#environment.repeat((client, signal) =>
      this.#follow(client, signal).catch((error: unknown) => {
        if (!signal.aborted) this.#update(this.range, false, messageOf(error));
      }),
    );
  }

  /** Moves the range to a name if needed. False while it is unknown whether that child exists. */
  seek(name: string): boolean {
    if (covers(this.range, name) || this.problem !== undefined) return true;
    const { from } = this.range;
    const willBeLoaded = name === from || (name > from && this.#total <= this.#environment.namesMax);
    if (!(this.isLoading && willBeLoaded)) this.startAt(name);
    return false;
  }

  stop(): void {
    this.#stop?.();
  }

  /** Loads the range, and applies changes until the watch reports a gap. */
  async #follow(client: Client, signal: AbortSignal): Promise<void> {
    const { namesMax, watch } = this.#environment;
    const onProgress = (partial: NameRange, total: number): void => {
      if (signal.aborted) return;
      this.#total = total;
      // During a reload, the old names stay until there are as many new ones.
      this.#update(partial.names.length > this.range.names.length ? partial : this.range, true);
    };
    const { range, zxid } = await loadRange(client, this.#path, {
      from: this.range.from,
      namesMax,
      signal,
      onProgress,
    });
    if (signal.aborted) return;
    this.#update(range, false);

    const stop = new AbortController();
    const onAbort = (): void => stop.abort();
    signal.addEventListener('abort', onAbort);
    const changes = new Map<string, boolean>();
    const applyBatch = (): void => {
      if (!stop.signal.aborted) this.#update(updateRange(this.range, changes, namesMax), false);
      changes.clear();
    };
    const options = { scope: 'children', types: ['created', 'deleted'], from: zxid, signal: stop.signal } as const;
    try {
      await watch(client, this.#path, options, (event) => {
        if (event.type === 'reset') {
          this.#update(this.range, true);
          stop.abort();
        } else if (event.path !== this.#path) {
          if (changes.size === 0) setTimeout(applyBatch, BATCH_MS);
          changes.set(nameOf(event.path), event.type === 'created');
        }
      });
    } finally {
      stop.abort();
      signal.removeEventListener('abort', onAbort);
    }
  }

  #update(range: NameRange, isLoading: boolean, problem?: string): void {
    this.range = range;
    this.isLoading = isLoading;
    this.problem = problem;
    this.#environment.onChange();
  }
}
