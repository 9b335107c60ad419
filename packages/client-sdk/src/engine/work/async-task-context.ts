/** Tracks, by async context, in which of the application's functions the calling code runs. */
import { createContextStorage, type ContextStorage } from '../../base/runtime/async-context.ts';
import { ifPermitted } from '../../base/runtime/try-node-api.ts';

/** How a task is asked to stop. */
export interface StopRequest {
  /** Reading this may check the clock, but does not take the signal. */
  readonly untrackedSignal: AbortSignal;
  /** The task is reported if it still runs this long after the abort. */
  readonly stopWithinMs: number;
  /** Replaces `onAbort` for a signal that is only created when it is read. */
  onStop?(callback: () => void): () => void;
}

/** One run of an application's function. */
export interface Task {
  /** The subject of a message, such as "The function of withLock for /a". */
  readonly name: string;
  readonly path?: string;
  readonly stop?: StopRequest | undefined;
  /** Receives that report instead of the logger. */
  readonly onStuck?: ((error: DOMException) => void) | undefined;
  /** Its success is recorded, so a shutdown gives it time to finish before it aborts signals. */
  readonly isJob?: boolean;
  /** It lasts until it is asked to stop, so a shutdown gives it no grace period. */
  readonly isOpenEnded?: boolean;
  /** Replaces the text of the report, once the function has returned and the task waits for zkl. */
  stuckMessage?: string;
  /** Why the function may have stopped early. If this is set, its return is not a success. */
  interruption?: { readonly reason: unknown };
  /** How many permits the task holds below this parent znode through this client: 1 for a lock. */
  readonly blocks?: (client: object, path: string) => number;
  /** The session and the fencing token of that lock or permit. */
  readonly holder?: { readonly session: object; readonly token: bigint };
}

/**
 * What tells the writes of a function from those of other code: see `write-task-attribution.ts`.
 */
export interface FunctionRun {
  /** Its task, and those around it. */
  readonly tasks: readonly Task[];
  /** On the clock of `performance.now()`. */
  readonly startMs: number;
}

interface Tracking {
  /** The tasks that enclose the running code, outermost first. Some may have finished. */
  readonly storage: ContextStorage<readonly Task[]> | undefined;
  readonly running: WeakSet<Task>;
}

/**
 * The state is global, because a process may load the client in both module formats. The number
 * changes with {@link Task}, so that the client of another release does not share it.
 */
const TRACKING = Symbol.for('zkl.tasks.3');
const { storage, running } = ((globalThis as { [TRACKING]?: Tracking })[TRACKING] ??= {
  storage: createContextStorage(),
  running: new WeakSet(),
});

const NO_TASKS: readonly Task[] = [];

/** False in browsers, where no code is known to run inside a task. */
export const HAS_ASYNC_CONTEXT: boolean = storage !== undefined;

export function isRunning(task: Task): boolean {
  return running.has(task);
}

/** The running tasks that enclose the caller, outermost first. */
export function enclosingTasks(): readonly Task[] {
  const tasks = storage?.getStore() ?? NO_TASKS;
  return tasks.every(isRunning) ? tasks : tasks.filter(isRunning);
}

/** Counts a task as running until the returned function is called. */
export function beginTask(task: Task): () => void {
  running.add(task);
  return () => {
    running.delete(task);
    // Timers and promises keep their async context, and with it this task. If the task still led to
    // its holding, whose timers have the context of the task before, none would ever be freed.
    Object.assign(task, { stop: undefined, onStuck: undefined, blocks: undefined, interruption: undefined });
    if (task.holder !== undefined) Object.assign(task, { holder: undefined });
  };
}

/** Calls `fn` as a part of the task. */
export function inTask<T>(task: Task, fn: () => T): T {
  return storage === undefined ? fn() : storage.run(enclosingTasks().concat(task), fn);
}

/** Starts background work of a recipe, whose end at a shutdown must not interrupt the caller. */
export function outsideTasks<T>(fn: () => T): T {
  return storage?.getStore() === undefined ? fn() : storage.run([], fn);
}

/** Makes the rest of the caller's async function a part of the task, if the runtime can. */
export function enterTask(task: Task): void {
  if (running.has(task)) ifPermitted(() => storage?.enterWith([...enclosingTasks(), task]));
}

/** Notes that the tasks may stop early. The first reason is kept. */
export function interrupt(tasks: Iterable<Task>, reason: unknown): void {
  for (const task of tasks) task.interruption ??= { reason };
}
