import type { ResetEvent, Stat, WatchEvent, WatchStep } from '@zkl/client-sdk';

/** Maximum number of paths batched for the next run. At this limit, reading the watch pauses. */
const PATHS_MAX = 100_000;

/** The input for one run of the command in `zkl watch <path> -- <command>`. */
export interface WatchRunInput {
  /**
   * The most recent event: `start` for the first run, `reset` if the watch sent the full state
   * instead of changes, or else the type of the last change.
   */
  readonly reason: 'start' | 'reset' | 'created' | 'set' | 'deleted';
  /** The zxid up to which this run covers the changes. */
  readonly zxid: bigint;
  /** Changes since the last run. */
  readonly changes: number;
  /** The paths changed since the last run, without duplicates. After a reset: all current paths. */
  readonly paths: readonly string[];
  /** The state of the watched znode, used for the scope `node`; undefined if it does not exist. */
  readonly node: { readonly stat: Stat | undefined; readonly data: Uint8Array | null } | undefined;
}

/** Coalesces any number of changes into a single pending run of the user's command. */
export class DueRuns {
  readonly #path: string;
  readonly #paths = new Set<string>();
  #due: Pick<WatchRunInput, 'reason' | 'zxid'> | undefined;
  #changes = 0;
  #node: WatchRunInput['node'];

  /** @param path - The watched path. */
  constructor(path: string) {
    this.#path = path;
  }

  get isDue(): boolean {
    return this.#due !== undefined;
  }

  get isFull(): boolean {
    return this.#paths.size >= PATHS_MAX;
  }

  add(step: WatchStep): void {
    if (step.kind === 'progress') return;
    const events: readonly WatchEvent[] = step.kind === 'reset' ? [step.reset] : step.events;
    for (const event of events) {
      if (event.type === 'reset') this.#addState(event);
      else {
        this.#changes += 1;
        this.#paths.add(event.path);
        if (event.path === this.#path)
          this.#node = event.type === 'deleted' ? undefined : { stat: event.stat, data: event.data ?? null };
      }
      const reason = event.type === 'reset' && event.reason === 'requested' ? 'start' : event.type;
      this.#due = { reason, zxid: step.zxid };
    }
  }

  /** Returns and clears the pending run; undefined if there is none. */
  take(): WatchRunInput | undefined {
    if (this.#due === undefined) return undefined;
    const run = { ...this.#due, changes: this.#changes, paths: [...this.#paths], node: this.#node };
    this.#due = undefined;
    this.#changes = 0;
    this.#paths.clear();
    return run;
  }

  #addState({ reason, nodes }: ResetEvent): void {
    if (reason !== 'requested') this.#changes += 1;
    for (const { path } of nodes) this.#paths.add(path);
    const node = nodes.find(({ path }) => path === this.#path);
    this.#node = node && { stat: node.stat, data: node.data ?? null };
  }
}
