/**
 * A client's data and its sessions use separate streams and connections, so a release can overtake
 * a write, and a grant can overtake an event. Every recipe therefore follows one rule: whatever
 * hands work on waits for the writes that its client made before, and whoever receives it waits
 * until its watches show them. Other clients are blocked meanwhile, so both waits have a limit.
 */
import { onAbort } from '../base/signals/on-abort.js';
import { withResolvers } from '../base/signals/with-resolvers.js';
import type { ClusterAccess } from './cluster-access.js';
import type { PipelineProgress } from './stream/pipeline-progress.js';
import type { WatchProgress } from './stream/watch-progress.js';

/** The part of the class `Caller` that is used here. Importing it would make a cycle. */
interface Caller {
  readonly clusterAccess: ClusterAccess;
  readonly pipeline: { readonly progress: PipelineProgress; readonly watchProgress: WatchProgress | undefined };
}

/** Options of one wait. */
export interface HandoverOptions {
  /** Ends the wait early, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Shortens the limit. */
  readonly withinMs?: number | undefined;
  /** The work is not handed over on the caller's stream, so that stream is waited for too. */
  readonly bypassesStream?: boolean | undefined;
}

/**
 * The waits of one client or session. Each is undefined if there is nothing to wait for, so that
 * the call behind it keeps its place among the caller's other calls. None rejects.
 */
export class Handover {
  readonly #limitMs: number;
  readonly #caller: Caller;
  readonly #ends = new Set<() => void>();
  readonly #lastWaitByPath = new Map<string | undefined, Promise<void>>();
  #lastWait: Promise<void> | undefined;
  #hasEnded = false;

  constructor(caller: Caller, sessionTimeoutMs: number) {
    this.#caller = caller;
    this.#limitMs = sessionTimeoutMs / 4;
  }

  /** The latest result of `untilWritten`, while it is pending. */
  get lastWait(): Promise<void> | undefined {
    return this.#lastWait;
  }

  /** Like `lastWait`, for a call that must not overtake the handover of one path. */
  lastWaitFor(path: string): Promise<void> | undefined {
    return this.#lastWaitByPath.get(path);
  }

  /** Call before the write that hands work on. Writes that are made later are not waited for. */
  untilWritten(path: string | undefined, options: HandoverOptions = {}): Promise<void> | undefined {
    if (this.#hasEnded) return undefined;
    const { writing, compoundWrites } = this.#caller.clusterAccess.activity;
    const others = [...writing].filter(
      (progress) => options.bypassesStream || progress !== this.#caller.pipeline.progress,
    );
    const writes = others.map((progress) => progress.untilWritten(this.#limitMs));
    // The previous wait keeps handovers in order, such as two items that are put into a queue.
    const parts = [...writes, compoundWrites.finished, this.#lastWait].filter((part) => part !== undefined);
    if (parts.length === 0) return undefined;
    const problem = 'earlier writes were not confirmed. They may take effect after the next holder has started';
    const wait = (this.#lastWait = this.#limit(parts, path, options, `${problem}: await or fence them`));
    this.#lastWaitByPath.set(path, wait);
    void wait.then(() => {
      if (this.#lastWaitByPath.get(path) === wait) this.#lastWaitByPath.delete(path);
      if (this.#lastWait === wait) this.#lastWait = undefined;
    });
    return wait;
  }

  /** Call after the reply or the event that grants work, before the application gets it. */
  untilWatchesCatchUp(path: string, options: HandoverOptions = {}): Promise<void> | undefined {
    const { clusterAccess, pipeline } = this.#caller;
    if (this.#hasEnded) return undefined;
    const wait = pipeline.watchProgress?.catchUp(clusterAccess.seen.zxid, this.#limitMs, options.bypassesStream);
    return wait && this.#limit(wait.parts, path, options, wait.problem);
  }

  /** Ends all waits, because the client or session is ending. */
  end(): void {
    this.#hasEnded = true;
    for (const end of this.#ends) end();
  }

  #limit(
    parts: readonly Promise<void>[],
    path: string | undefined,
    { signal, withinMs = Infinity }: HandoverOptions,
    problem: string,
  ): Promise<void> {
    const limitMs = Math.ceil(Math.max(0, Math.min(this.#limitMs, withinMs)));
    const { promise, resolve } = withResolvers<void>();
    const end = (): void => resolve();
    const timer = setTimeout(() => {
      const what = path === undefined ? 'A release' : `The handover of ${path}`;
      const message = `${what} continued after ${limitMs} ms, although the client's ${problem}`;
      const { diagnostics } = this.#caller.clusterAccess.options;
      diagnostics.report({ event: 'handover_timed_out', ...(path && { path }) }, message, problem);
      end();
    }, limitMs);
    const stopListening = signal && onAbort(signal, end);
    this.#ends.add(end);
    void Promise.all(parts).then(end);
    return promise.then(() => {
      clearTimeout(timer);
      stopListening?.();
      this.#ends.delete(end);
    });
  }
}
