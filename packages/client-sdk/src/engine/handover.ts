/**
 * A client's data and its sessions use separate streams and connections, so a release can overtake
 * a write, and a grant can overtake an event. Every recipe therefore follows one rule: whatever
 * hands work on waits for the writes that its client made before, and whoever receives it waits
 * until its watches show them. The first wait lasts as long as the writes do, because a write that
 * lands after a release is that of a second holder. The second has a limit.
 *
 * A write that was given up has no reply to wait for, so its exclusion precedes the handover.
 */
import { TIMEOUT_MS_MAX } from './shared/resolve-options.ts';
import { TIMER_MS_MAX } from '../base/signals/join-signals.ts';
import { onAbort } from '../base/signals/on-abort.ts';
import type { ClusterAccess } from './cluster-access.ts';
import type { Exclusions } from './stream/writes/exclusions.ts';
import type { PipelineProgress } from './stream/pipeline-progress.ts';
import type { WatchProgress } from './stream/watches/watch-progress.ts';
import type { FunctionRun } from './work/async-task-context.ts';

/** The part of the class `Caller` that is used here. Importing it would make a cycle. */
interface Caller {
  readonly clusterAccess: ClusterAccess;
  readonly pipeline: {
    readonly progress: PipelineProgress;
    readonly watchProgress: WatchProgress | undefined;
    readonly exclusions: Exclusions;
  };
  excludeAbandonedWrites(signal: AbortSignal, limitMs: number, onUnconfirmed: () => void): Promise<void>;
}

/** Options of one wait. */
export interface HandoverOptions {
  /** Ends the wait early, without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The limit of the wait. By default, a wait for writes has none, and one for watches ends after a
   * quarter of the session timeout.
   */
  readonly withinMs?: number | undefined;
  /** Called at that limit. It must keep the handover from being sent. */
  readonly cancel?: (() => void) | undefined;
  /** The work is not handed over on the caller's stream, so that stream is waited for too. */
  readonly bypassesStream?: boolean | undefined;
  /** The function that did the work. The updates that other code has queued are no part of it. */
  readonly origin?: FunctionRun | undefined;
  /** Items do not wait for the writes of recipes, or each would wait for the item before it. */
  readonly isItem?: boolean | undefined;
  /** The write only frees a lock, as an expiry would, and does not state that work is done. */
  readonly isRelease?: boolean | undefined;
}

const UNCONFIRMED =
  'earlier writes were not confirmed. They may take effect after the next holder has started: await or fence them';

const CANCELLED =
  'earlier writes were not confirmed. Its locks stay held until they expire: await writes before you close';

interface UnsentWrite {
  readonly isRelease: boolean | undefined;
  /** An update, or a write of another stream, was pending at its call. */
  readonly followsWork: boolean;
}

/**
 * The waits of one client or session. Each is undefined if there is nothing to wait for, so that
 * the call behind it keeps its position among the caller's other calls. None rejects.
 */
export class Handover {
  readonly #limitMs: number;
  readonly #caller: Caller;
  readonly #ends = new Set<() => void>();
  readonly #lastWaitByPath = new Map<string | undefined, Promise<void>>();
  /** Each waiting write, as the function that sends it. */
  readonly #unsent = new Map<() => unknown, UnsentWrite>();
  #lastWait: Promise<void> | undefined;
  /** Like `#lastWait`, without the waits that include the writes of recipes. */
  #lastWaitForItems: Promise<void> | undefined;
  #lastReport: { readonly problem: string } | undefined;
  #hasEnded = false;

  constructor(caller: Caller, sessionTimeoutMs: number) {
    this.#caller = caller;
    this.#limitMs = sessionTimeoutMs / 4;
  }

  /** Resolves after all results of `untilWritten` so far. Undefined if none is pending. */
  get lastWait(): Promise<void> | undefined {
    return this.#lastWait;
  }

  /** Resolves when the last handover of `path` is sent. Undefined if it is. */
  lastWaitFor(path: string): Promise<void> | undefined {
    return this.#lastWaitByPath.get(path);
  }

  /** Call before the write that hands work on. Writes that are made later are not waited for. */
  untilWritten(path: string | undefined, options: HandoverOptions = {}): Promise<void> | undefined {
    if (this.#hasEnded) return undefined;
    const { compoundWrites, recipeWrites, origins, abandonedWrites } = this.#caller.clusterAccess.activity;
    const writes = this.#writesOfOtherStreams(options);
    const { isItem, origin } = options;
    const recipes = isItem ? undefined : recipeWrites.finished;
    // The previous wait keeps handovers in order, such as two items that are put into a queue.
    const all = [compoundWrites.finished, recipes, isItem ? this.#lastWaitForItems : this.#lastWait];
    const needed = origin && origins ? origins.waitsOf(origin, all) : all;
    const parts = [...writes, ...needed].filter((part) => part !== undefined);
    // A release that bypasses the stream has no place behind an exclusion there.
    const excludes = options.isRelease === true && options.bypassesStream === true;
    if (parts.length === 0 && !(excludes && abandonedWrites.delayHandovers())) return undefined;
    const ended = excludes ? new AbortController() : undefined;
    if (ended !== undefined) {
      const report = this.#reporter(path, UNCONFIRMED);
      const exclude = (): Promise<void> => this.#caller.excludeAbandonedWrites(ended.signal, TIMEOUT_MS_MAX, report);
      // The writes that it waits for can be given up meanwhile.
      parts.push(Promise.all(parts).then(exclude));
    }
    const withinMs = options.withinMs ?? Infinity;
    const wait = this.#limit(parts, path, { ...options, withinMs }, options.cancel ? CANCELLED : UNCONFIRMED);
    // The wait of an item or a function can end before the previous one.
    const last = (this.#lastWait = (isItem || origin ? this.#lastWait?.then(() => wait) : undefined) ?? wait);
    if (recipes === undefined) this.#lastWaitForItems = isItem ? wait : last;
    this.#lastWaitByPath.set(path, wait);
    void wait.then(() => {
      ended?.abort();
      if (this.#lastWaitByPath.get(path) === wait) this.#lastWaitByPath.delete(path);
      if (this.#lastWaitForItems === wait) this.#lastWaitForItems = undefined;
    });
    void last.then(() => {
      if (this.#lastWait === last) this.#lastWait = undefined;
      if (this.#lastWaitForItems === last) this.#lastWaitForItems = undefined;
    });
    return wait;
  }

  /**
   * Makes the next writes of the caller follow the exclusions of the writes that other streams have
   * given up. They wait in their stream, so they keep their position among the caller's calls.
   */
  followAbandonedWrites(path: string | undefined): void {
    const { exclusions, progress } = this.#caller.pipeline;
    if (exclusions.areNeeded)
      exclusions.require({ position: progress.admitted, onUnconfirmed: this.#reporter(path, UNCONFIRMED) });
  }

  /**
   * Calls `write` after `untilWritten`. Without a wait, it returns undefined and calls nothing, and
   * the caller must write at once.
   */
  delay<T>(path: string | undefined, write: () => Promise<T>, options: HandoverOptions = {}): Promise<T> | undefined {
    const { compoundWrites, writing } = this.#caller.clusterAccess.activity;
    const wait = this.untilWritten(path, options);
    if (wait === undefined) {
      if (!options.bypassesStream) this.followAbandonedWrites(path);
      return undefined;
    }
    let written: Promise<T> | undefined;
    const send = (): Promise<T> => {
      if (this.#unsent.delete(send) && !options.bypassesStream) this.followAbandonedWrites(path);
      return (written ??= write());
    };
    // `untilWritten` has just removed the other streams whose writes are all confirmed.
    const followsWork =
      compoundWrites.finished !== undefined || [...writing].some((each) => each !== this.#caller.pipeline.progress);
    this.#unsent.set(send, { isRelease: options.isRelease, followsWork });
    return wait.then(send);
  }

  /**
   * Sends the waiting writes at once, because no promise continues after an exit. The exit loses a
   * running update, and can lose the unconfirmed writes of another stream. An item, a record or an
   * acknowledgement would state that they are done, so only releases are sent behind them.
   */
  onExit(): void {
    this.end();
    this.#caller.pipeline.exclusions.onExit();
    const mayLoseWork =
      this.#caller.clusterAccess.activity.compoundWrites.finished !== undefined ||
      this.#writesOfOtherStreams({}).some((wait) => wait !== undefined);
    let isBehindLoss = false;
    for (const [send, { isRelease, followsWork }] of this.#unsent) {
      isBehindLoss ||= mayLoseWork && followsWork;
      if (isRelease || !isBehindLoss) send();
    }
  }

  /** Call after the reply or the event that grants work, before the application gets it. */
  untilWatchesCatchUp(path: string, options: HandoverOptions = {}): Promise<void> | undefined {
    const { clusterAccess, pipeline } = this.#caller;
    if (this.#hasEnded) return undefined;
    const withinMs = Math.min(this.#limitMs, options.withinMs ?? Infinity);
    const wait = pipeline.watchProgress?.catchUp(clusterAccess.seen.zxid, this.#limitMs, options.bypassesStream);
    return wait && this.#limit(wait.parts, path, { ...options, withinMs }, wait.problem);
  }

  /** Ends all waits, because the client or session is ending. */
  end(): void {
    this.#hasEnded = true;
    for (const end of this.#ends) end();
  }

  #writesOfOtherStreams({ bypassesStream }: HandoverOptions): (Promise<void> | undefined)[] {
    return [...this.#caller.clusterAccess.activity.writing]
      .filter((progress) => bypassesStream || progress !== this.#caller.pipeline.progress)
      .map((progress) => progress.untilWritten(this.#limitMs));
  }

  /** Call at the start of a wait. The result reports that it has ended without success. */
  #reporter(path: string | undefined, problem: string): (waitedMs?: number) => void {
    const reportBefore = this.#lastReport;
    const startMs = performance.now();
    return (waitedMs = Math.round(performance.now() - startMs)) => {
      // One report stands for all waits that were pending, of which a bulk import has thousands.
      if (this.#lastReport !== reportBefore && this.#lastReport?.problem === problem) return;
      this.#lastReport = { problem };
      const what = path === undefined ? 'A release' : `The handover of ${path}`;
      const message =
        problem === CANCELLED
          ? `A close gave up after ${waitedMs} ms, because the client's ${problem}`
          : `${what} continued after ${waitedMs} ms, although the client's ${problem}`;
      const { diagnostics } = this.#caller.clusterAccess.options;
      diagnostics.report({ event: 'handover_timed_out', ...(path && { path }) }, message, problem);
    };
  }

  #limit(
    parts: readonly Promise<unknown>[],
    path: string | undefined,
    { signal, withinMs, cancel }: HandoverOptions & { readonly withinMs: number },
    problem: string,
  ): Promise<void> {
    const limitMs = Math.ceil(Math.max(0, withinMs));
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = (): void => resolve();
    const report = this.#reporter(path, problem);
    const onLimit = (): void => {
      cancel?.();
      end();
      report(limitMs);
    };
    const timer = limitMs > TIMER_MS_MAX ? undefined : setTimeout(onLimit, limitMs);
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
