/**
 * Tracks the running tasks of a client, and times its shutdown. `run-user-function.ts` describes
 * the steps.
 */
import type { ClientLogFields } from '../../base/api/client-options.ts';
import { makeError, waitTimeout, type ZklError } from '../../base/api/zkl-error.ts';
import { backgroundTimeout, ProcessHold } from '../../base/runtime/keep-process-alive.ts';
import { dispose } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import { beginTask, enclosingTasks, HAS_ASYNC_CONTEXT, interrupt, inTask, type Task } from './async-task-context.ts';

/** Well below the 10 s after which Docker kills a process. */
export const DRAIN_TIMEOUT_MS_DEFAULT = 5_000;

/** How long a silent server can delay the release, while an acquisition is being undone. */
const UNDO_MS = 1_000;

/** A wait of a recipe. Dispose of it afterwards. */
export interface Wait extends Disposable {
  /** Aborted with `CLIENT_CLOSED` when the shutdown ends the wait. */
  readonly signal: AbortSignal;
}

/** The part of a client's diagnostics that reports a task which does not finish. */
interface Reporter {
  report(fields: ClientLogFields, what: string): void;
}

/** A lock, a permit, a leadership or a queue item that the application must release itself. */
interface Handle {
  readonly path: string;
  /** The tasks in which it was acquired. */
  readonly tasks: readonly Task[];
}

/** What the owner of a drain does at its steps. */
export interface DrainSteps {
  /** No task or handle is left. */
  release(): Promise<void>;
  /** The timeout has passed, and tasks or handles are left. */
  onOverdue(): void;
}

/** The running tasks of one client, or of one adapter that shuts down before its client. */
export class Drain {
  readonly timeoutMs: number;
  readonly #diagnostics: Reporter;
  readonly #tasks = new Set<Task>();
  readonly #handles = new Set<Handle>();
  /** The tasks that have called `close`, and may be waiting for it. */
  readonly #closers = new Set<Task>();
  readonly #acquisitions = new Set<Promise<unknown>>();
  readonly #reported = new WeakSet<Task>();
  readonly #closing = new AbortController();
  readonly #graceOver = new AbortController();
  readonly #jobGraceOver = new AbortController();
  readonly #overdue = new AbortController();
  readonly #noLocks = new AbortController();
  readonly #hold = new ProcessHold();
  readonly #closed = Promise.withResolvers<void>();
  readonly #onlyClosersLeft = Promise.withResolvers<void>();
  readonly #timers: ReturnType<typeof setTimeout>[] = [];
  #state: 'open' | 'draining' | 'overdue' | 'released' = 'open';
  #waits = 0;
  #steps: DrainSteps | undefined;
  #hasGrace = false;

  constructor(diagnostics: Reporter, timeoutMs = DRAIN_TIMEOUT_MS_DEFAULT) {
    this.#diagnostics = diagnostics;
    this.timeoutMs = timeoutMs;
  }

  /** Aborted with `CLIENT_CLOSED` when `close` is called. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborted with `CLIENT_CLOSED` when the grace period ends, or by a `close` without one. */
  get graceOver(): AbortSignal {
    return this.#graceOver.signal;
  }

  /** Whether `close` was called with a grace period that has not ended. */
  get isInGrace(): boolean {
    return this.#hasGrace && !this.graceOver.aborted;
  }

  /** Calls `callback` when `close` stops waiting, unless it has. The result unsubscribes. */
  onOverdue(callback: () => void): (() => void) | undefined {
    const { signal } = this.#overdue;
    return signal.aborted ? undefined : onAbort(signal, () => this.isOverdue && callback());
  }

  get tasks(): ReadonlySet<Task> {
    return this.#tasks;
  }

  /** Whether no task is running. Handles may be held. */
  get isIdle(): boolean {
    return this.#tasks.size === 0;
  }

  /** Whether `close` has stopped waiting for tasks or handles that are left. */
  get isOverdue(): boolean {
    return this.#state === 'overdue';
  }

  /**
   * Begins a wait. Outside of tasks, `close` ends it at once. A task may need a lock in order to
   * finish, and so keeps waiting for it. An event, such as a new item of a queue, may never come,
   * so that wait ends with the timeout and interrupts the task.
   */
  wait(what: 'lock' | 'event' = 'lock'): Wait {
    const { signal } = this.enclosing().length === 0 ? this.#closing : what === 'lock' ? this.#noLocks : this.#overdue;
    this.#waits += 1;
    this.#updateHold();
    const end = (): void => {
      if (signal.aborted) this.interruptCallers();
      this.#waits -= 1;
      this.#updateHold();
    };
    return { signal, [dispose]: end };
  }

  /**
   * The signal that asks work which starts now to stop. A function or a job, and all work inside
   * it, has the grace period. Without one, a job has half of the timeout, because it is better
   * finished than repeated. What a task starts after the grace period has a whole timeout of its
   * own. So no signal is aborted before those around it.
   *
   * @param kind - `open-ended` work, such as a handle or a term, lasts until it is asked to stop.
   */
  workSignal(kind: 'function' | 'job' | 'open-ended' = 'function'): AbortSignal {
    const outer = this.enclosing();
    if (this.#state !== 'open' && outer.length === 0) return this.closing;
    if (this.#state === 'open' || this.isInGrace) {
      if (kind === 'job' || outer.some((task) => task.isJob)) return this.#jobGraceOver.signal;
      if (kind === 'function' || outer.some((task) => !task.isOpenEnded)) return this.graceOver;
      if (this.#state === 'open') return this.closing;
    }
    const own = new AbortController();
    backgroundTimeout(() => own.abort(closedError()), this.timeoutMs);
    return own.signal;
  }

  /** Ends the tasks' waits for locks, and refuses new ones. */
  refuseLocks(): void {
    this.#noLocks.abort(closedError());
  }

  /** Notes that the shutdown has ended something that the calling tasks were waiting for. */
  interruptCallers(): void {
    // Without an async context any job may be the caller, and a false record would lose its work.
    const tasks = HAS_ASYNC_CONTEXT ? this.enclosing() : [...this.#tasks].filter((task) => task.isJob);
    interrupt(tasks, this.closing.reason);
  }

  /** Delays the release until the promise has settled, but not for long. */
  stayOpenFor(acquisition: Promise<unknown>): void {
    const forget = (): void => void this.#acquisitions.delete(acquisition);
    this.#acquisitions.add(acquisition);
    acquisition.then(forget, forget);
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
      return await inTask(task, fn);
    } finally {
      finish();
    }
  }

  /** Like `run`, for a task that is not a function. Call the result once, when it has finished. */
  start(task: Task): () => void {
    if (this.enclosing().length === 0) this.closing.throwIfAborted();
    const finishTask = beginTask(task);
    const { stop } = task;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const onStop = (): void => {
      const { stopWithinMs } = stop!;
      const when = `${stopWithinMs} ms after its signal was aborted. Make it return when the signal is aborted`;
      timer = backgroundTimeout(() => this.#reportStuck(task, when), stopWithinMs);
    };
    const unsubscribe = stop && (stop.onStop?.(onStop) ?? onAbort(stop.untrackedSignal, onStop));
    this.#tasks.add(task);
    this.#updateHold();
    return () => {
      unsubscribe?.();
      clearTimeout(timer);
      finishTask();
      this.#tasks.delete(task);
      this.#closers.delete(task);
      this.#advance();
    };
  }

  /**
   * Delays the release until the result is called. A handle is no task, because it has no async
   * context, and because an exit frees it.
   */
  addHandle(path: string): () => void {
    const handle = { path, tasks: this.enclosing() };
    this.#handles.add(handle);
    return () => {
      if (this.#handles.delete(handle)) this.#advance();
    };
  }

  /**
   * Resolves after the release, or at the timeout. Inside a task, it resolves as soon as only the
   * tasks that have called it are left, with their handles. The steps of the first call apply. A
   * later call can shorten the grace period, because the first timer of each step counts.
   */
  close(steps?: DrainSteps, graceMs?: number, reason: ZklError = closedError()): Promise<void> {
    const own = this.enclosing();
    for (const task of own) this.#closers.add(task);
    const isFirst = this.#state === 'open';
    if (isFirst) {
      this.#state = 'draining';
      this.#steps = steps;
      this.#hasGrace = graceMs !== undefined;
    }
    if (this.#state === 'draining' && !this.#isEmpty && (isFirst || graceMs !== undefined))
      this.#timers.push(setTimeout(() => this.#onGraceOver(graceMs), graceMs ?? this.timeoutMs / 2));
    this.#advance();
    this.#closing.abort(reason);
    if (!this.#hasGrace) this.#graceOver.abort(this.closing.reason);
    return (own.length > 0 ? this.#onlyClosersLeft : this.#closed).promise;
  }

  /** What `close` returns outside of any task. */
  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  /** Stops waiting for tasks and handles. This is unsafe, and meant for test clusters. */
  abandon(): void {
    this.#tasks.clear();
    this.#closers.clear();
    this.abandonHandles();
  }

  /** Like `abandon`, but still waits for the tasks. */
  abandonHandles(): void {
    this.#handles.clear();
    this.#advance();
  }

  get #isEmpty(): boolean {
    return this.#tasks.size === 0 && this.#handles.size === 0;
  }

  get #hasOnlyClosers(): boolean {
    if (this.#tasks.size > this.#closers.size) return false;
    for (const { tasks } of this.#handles) if (!tasks.some((task) => this.#closers.has(task))) return false;
    return true;
  }

  /** A late task may never return, so it keeps the process alive only while it waits for zkl. */
  #updateHold(): void {
    this.#hold.set(this.isOverdue ? this.#waits > 0 : this.#tasks.size > 0);
  }

  #advance(): void {
    this.#updateHold();
    if (this.#state === 'open' || this.#state === 'released') return;
    if (this.#hasOnlyClosers) this.#onlyClosersLeft.resolve();
    if (this.#isEmpty) this.#release().then(this.#closed.resolve, this.#closed.reject);
  }

  async #release(): Promise<void> {
    this.#stopWaiting('released');
    this.refuseLocks();
    if (this.#acquisitions.size > 0) {
      const late = Promise.withResolvers<void>();
      const timer = setTimeout(late.resolve, UNDO_MS);
      await Promise.race([Promise.allSettled(this.#acquisitions), late.promise]);
      clearTimeout(timer);
    }
    await this.#steps?.release();
  }

  #onGraceOver(graceMs: number | undefined): void {
    this.#timers.push(setTimeout(() => this.#onTimeout(), graceMs === undefined ? this.timeoutMs / 2 : this.timeoutMs));
    for (const phase of [this.#graceOver, this.#jobGraceOver]) phase.abort(closedError());
  }

  #onTimeout(): void {
    const since = `${this.timeoutMs} ms after ${this.#hasGrace ? 'the grace period' : 'the shutdown began'}`;
    const when = `${since}. It keeps what it holds until it returns or the process exits. Make it stop sooner, or raise drainTimeoutMs`;
    for (const task of [...this.#tasks]) this.#reportStuck(task, when);
    this.#reportHandles(since);
    this.#stopWaiting('overdue');
    this.#steps?.onOverdue();
    this.#closed.resolve();
  }

  #stopWaiting(state: 'overdue' | 'released'): void {
    this.#state = state;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#updateHold();
    for (const phase of [this.#graceOver, this.#jobGraceOver, this.#overdue]) phase.abort(closedError());
    this.#onlyClosersLeft.resolve();
  }

  #reportHandles(since: string): void {
    const [first, ...others] = this.#handles;
    if (first === undefined) return;
    const more = others.length === 0 ? '' : `, like ${others.length} more`;
    this.#diagnostics.report(
      { event: 'still_running', path: first.path },
      `The handle of ${first.path} is still held ${since}${more}. It stays held until it is released or the process exits. Release it when its signal is aborted, or before close()`,
    );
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

/** Why the shutdown has interrupted one of the calling tasks, if it has. */
export function callerInterruption(drain: Drain): Task['interruption'] {
  return drain.closing.aborted ? enclosingTasks().find((task) => task.interruption)?.interruption : undefined;
}

/** The error of a wait that ends because its client is closed. */
export function closedError(): ZklError {
  return makeError({ code: 'CLIENT_CLOSED', message: 'The client was closed', outcome: 'rejected' });
}
