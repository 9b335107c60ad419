/**
 * The shutdown rule of all recipes. Releasing a lock while its function still runs would start the
 * next holder beside it, so a client closes in this order:
 *
 * 1. Signals are aborted, and no new function starts, except from inside a running one.
 * 2. The running functions (tasks) finish. Their calls work, and their locks stay held.
 * 3. The client releases everything.
 *
 * The timeout limits only how long `close` waits. It never brings step 3 forward: a late task keeps
 * its lock until it returns, or until its process has exited and its session has expired.
 */
import { makeError, waitTimeout, type ZklError } from '../../base/api/zkl-error.js';
import { createContextStorage } from '../../base/async-context.js';
import { backgroundTimeout, ProcessHold } from '../../base/process-hold.js';
import { onAbort } from '../../base/signals/on-abort.js';
import { withResolvers } from '../../base/signals/with-resolvers.js';
import type { Diagnostics } from './diagnostics.js';

/** Well below the 10 s after which Docker kills a process. */
export const DRAIN_TIMEOUT_MS_DEFAULT = 5_000;

/** One run of an application's function. */
export interface Task {
  /** The subject of a message, such as "The function of withLock for /a". */
  readonly name: string;
  readonly path?: string;
  /** The task is reported if it still runs `withinMs` after `signal` was aborted. */
  readonly stop?: { readonly signal: AbortSignal; readonly withinMs: number };
  /** Receives that report instead of the logger. */
  readonly onStuck?: ((error: DOMException) => void) | undefined;
  /** Its return is recorded as a success, so a shutdown must not make it return early unnoticed. */
  readonly isJob?: boolean;
  /** Replaces the text of the report, once the function has returned and the task waits for zkl. */
  stuckMessage?: string;
  /** Whether a nested `withLock` with these arguments would wait for this task. */
  readonly blocks?: (client: object, path: string) => boolean;
}

/** What the owner of a drain does at its steps. */
export interface DrainSteps {
  /** No task is left. */
  release(): Promise<void>;
  /** The timeout has passed, and tasks are still running. */
  onOverdue(): Promise<void>;
}

/** The tasks that enclose the running code, outermost first. Some may have finished. */
const storage = createContextStorage<readonly Task[]>();
const running = new WeakSet<Task>();
let storageUsers = 0;

/** The running tasks that enclose the caller. Always empty in browsers. */
export function enclosingTasks(): readonly Task[] {
  return storage?.getStore()?.filter((task) => running.has(task)) ?? [];
}

/** Tracks async contexts until the returned function is called. */
export function trackContexts(): () => void {
  // A storage is enabled by its first use.
  if (storageUsers === 0) storage?.run([], () => undefined);
  storageUsers += 1;
  return () => {
    storageUsers -= 1;
    // Before Node.js 24, an enabled storage slows down every promise of the process.
    if (storageUsers === 0) storage?.disable();
  };
}

/** Makes the rest of the caller's async function a part of the task. */
export function enterTask(task: Task): void {
  if (running.has(task)) storage?.enterWith([...enclosingTasks(), task]);
}

/** The running tasks of one client, or of one adapter that shuts down before its client. */
export class Drain {
  readonly timeoutMs: number;
  readonly #diagnostics: Diagnostics;
  readonly #tasks = new Set<Task>();
  /** The tasks that have called `close`, and may be waiting for it. */
  readonly #closers = new Set<Task>();
  /** The tasks in which a nested task has finished after the shutdown aborted its signal. */
  readonly #interrupted = new WeakSet<Task>();
  readonly #reported = new WeakSet<Task>();
  readonly #closing = new AbortController();
  readonly #halfway = new AbortController();
  readonly #overdue = new AbortController();
  readonly #hold = new ProcessHold();
  readonly #closed = withResolvers<void>();
  readonly #onlyClosersLeft = withResolvers<void>();
  #state: 'open' | 'draining' | 'overdue' | 'released' = 'open';
  #steps: DrainSteps | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(diagnostics: Diagnostics, timeoutMs = DRAIN_TIMEOUT_MS_DEFAULT) {
    this.#diagnostics = diagnostics;
    this.timeoutMs = timeoutMs;
  }

  /** Aborted with `CLIENT_CLOSED` when `close` is called. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborted after half of the timeout, for work that is better finished than repeated. */
  get halfway(): AbortSignal {
    return this.#halfway.signal;
  }

  /**
   * The signal that ends a wait which starts now. A task may need another lock in order to finish,
   * so its waits continue until the timeout.
   */
  waitSignal(): AbortSignal {
    return this.enclosing().length > 0 ? this.#overdue.signal : this.closing;
  }

  /** The signal for work that starts now. What a task starts during the drain has time to run. */
  workSignal(): AbortSignal {
    return this.#state === 'open' ? this.closing : this.waitSignal();
  }

  /** The running tasks of this drain that enclose the caller. */
  enclosing(): readonly Task[] {
    return enclosingTasks().filter((task) => this.#tasks.has(task));
  }

  /**
   * Runs a function as a task.
   *
   * @throws {@link ZklError} `CLIENT_CLOSED` instead of calling it, if it is too late to start.
   */
  async run<T>(task: Task, fn: () => T | Promise<T>): Promise<T> {
    const finish = this.start(task);
    try {
      return await (storage === undefined ? fn() : storage.run([...enclosingTasks(), task], fn));
    } finally {
      finish();
    }
  }

  /** Like `run`, for a task that is not a function. Call the result once, when it has finished. */
  start(task: Task): () => void {
    this.workSignal().throwIfAborted();
    const stopTracking = trackContexts();
    const { stop } = task;
    const outer = this.enclosing();
    let timer: ReturnType<typeof setTimeout> | undefined;
    const unsubscribe =
      stop &&
      onAbort(stop.signal, () => {
        const when = `${stop.withinMs} ms after its signal was aborted. Make it return when the signal is aborted`;
        timer = backgroundTimeout(() => this.#reportStuck(task, when), stop.withinMs);
      });
    running.add(task);
    this.#tasks.add(task);
    this.#hold.set(true);
    return () => {
      if (this.#isStopped(task)) for (const each of outer) this.#interrupted.add(each);
      unsubscribe?.();
      clearTimeout(timer);
      stopTracking();
      running.delete(task);
      this.#tasks.delete(task);
      this.#closers.delete(task);
      this.#advance();
    };
  }

  /**
   * Resolves after the release, or at the timeout. Inside a task, it resolves as soon as all other
   * tasks have finished or called it too. The steps of the first call apply.
   */
  close(steps?: DrainSteps): Promise<void> {
    const own = this.enclosing();
    for (const task of own) this.#closers.add(task);
    if (this.#state === 'open') {
      this.#state = 'draining';
      this.#steps = steps;
      if (this.#tasks.size > 0) this.#timer = setTimeout(() => this.#onHalfway(), this.timeoutMs / 2);
    }
    this.#advance();
    this.#closing.abort(closedError());
    return (own.length > 0 ? this.#onlyClosersLeft : this.#closed).promise;
  }

  /** What `close` returns outside of any task. */
  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  /** Whether the calling task may have stopped early on the signal of an outer or a nested task. */
  isInterrupted(task: Task): boolean {
    return this.#interrupted.has(task) || this.enclosing().some((other) => other !== task && this.#isStopped(other));
  }

  #isStopped({ stop }: Task): boolean {
    return this.#state !== 'open' && stop?.signal.aborted === true;
  }

  /** Stops waiting for the running tasks. This is unsafe, and meant for test clusters. */
  abandon(): void {
    this.#tasks.clear();
    this.#closers.clear();
    this.#advance();
  }

  #advance(): void {
    if (this.#tasks.size === 0) this.#hold.set(false);
    if (this.#state === 'open' || this.#state === 'released') return;
    if (this.#tasks.size === this.#closers.size) this.#onlyClosersLeft.resolve();
    if (this.#tasks.size === 0) this.#stopWaiting('released', () => this.#steps?.release());
  }

  #onHalfway(): void {
    this.#timer = setTimeout(() => this.#onTimeout(), this.timeoutMs / 2);
    this.#halfway.abort(closedError());
  }

  #onTimeout(): void {
    const when = `${this.timeoutMs} ms after the shutdown began. It keeps what it holds until it returns or the process exits. Make it stop sooner, or raise drainTimeoutMs`;
    for (const task of [...this.#tasks]) this.#reportStuck(task, when);
    this.#stopWaiting('overdue', () => this.#steps?.onOverdue());
  }

  #stopWaiting(state: 'overdue' | 'released', step: () => Promise<void> | undefined): void {
    this.#state = state;
    clearTimeout(this.#timer);
    this.#hold.set(false);
    this.#overdue.abort(closedError());
    this.#onlyClosersLeft.resolve();
    Promise.resolve(step()).then(this.#closed.resolve, this.#closed.reject);
  }

  #reportStuck(task: Task, when: string): void {
    if (this.#reported.has(task)) return;
    this.#reported.add(task);
    const { name, path, onStuck } = task;
    const message = task.stuckMessage ?? `${name} is still running ${when}`;
    if (onStuck !== undefined) onStuck(waitTimeout(message));
    else this.#diagnostics.report({ event: 'still_running', ...(path && { path }) }, message);
  }
}

/** The error of a wait that ends because its client is closed. */
export function closedError(): ZklError {
  return makeError({ code: 'CLIENT_CLOSED', message: 'The client was closed', outcome: 'rejected' });
}
