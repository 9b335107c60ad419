import { isZklError } from '../../base/api/zkl-error.ts';
import { checkOnRead } from '../../base/signals/refresh-aborted-on-read.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import { enclosingTasks, interrupt, isRunning, type Task } from './async-task-context.ts';

export const INSPECT: unique symbol = Symbol.for('nodejs.util.inspect.custom');

/** Options of {@link SignalUse}. */
export interface SignalUseOptions {
  /** The task that the lock is held for. A handle has none. */
  readonly owner?: Task | undefined;
  /** Called before each read of the signal, which it may abort. */
  readonly check?: () => unknown;
  /** Why the signal was aborted. Default: its `reason`. */
  readonly reason?: (() => unknown) | undefined;
}

/**
 * Records which tasks have taken the signal of one lock, and interrupts them when it is aborted: a
 * function that returns after that looks the same whether it has finished or given up.
 *
 * A shutdown interrupts each running task that took it, and those around it. The loss of the lock
 * interrupts only its own function and those inside it, because an outer one can take it again.
 */
export class SignalUse {
  readonly #signal: AbortSignal;
  readonly #owner: Task | undefined;
  readonly #check: (() => unknown) | undefined;
  /** Once the signal was used: the owner and the tasks around it, outermost first. */
  #ownerTasks: readonly Task[] | undefined;
  /** The same for each other task that has used the signal. Most signals have none. */
  #users: Map<Task, readonly Task[]> | undefined;
  #pruneAtSize = 16;
  #isFinished = false;
  #abort: { readonly reason: unknown } | undefined;

  /** From now on, reading the signal or listening to it counts as taking it. */
  constructor(signal: AbortSignal, { owner, check, reason }: SignalUseOptions = {}) {
    this.#signal = signal;
    this.#owner = owner;
    this.#check = check;
    onAbort(signal, () => {
      this.#abort = { reason: reason?.() ?? signal.reason };
      this.#interruptUsers();
    });
    checkOnRead(signal, () => this.take());
    const listen = signal.addEventListener.bind(signal);
    const value = (...values: Parameters<typeof listen>): void => {
      this.take();
      listen(...values);
    };
    Object.defineProperty(signal, 'addEventListener', { configurable: true, writable: true, value });
    // Node.js would read `aborted` in order to print the signal.
    const print = (): string => `AbortSignal { aborted: ${this.#abort !== undefined} }`;
    Object.defineProperty(signal, INSPECT, { configurable: true, value: print });
  }

  /** Hands the signal to the calling code of the application. */
  take(): AbortSignal {
    this.#check?.();
    if (!this.#isFinished) this.#addUsers();
    return this.#signal;
  }

  /** The work is over, so a later abort interrupts nothing. */
  finish(): void {
    this.#isFinished = true;
    this.#ownerTasks = this.#users = undefined;
  }

  #addUsers(): void {
    this.#prune();
    const tasks = enclosingTasks();
    const user = tasks.at(-1);
    const owner = this.#owner;
    if (user !== undefined && user === owner) this.#ownerTasks = tasks;
    else if (user !== undefined) (this.#users ??= new Map()).set(user, tasks);
    // The caller may be a nested function, or have no async context.
    if (owner !== undefined) this.#ownerTasks ??= [...tasks.slice(0, Math.max(0, tasks.indexOf(owner))), owner];
    this.#interruptUsers();
  }

  #interruptUsers(): void {
    if (this.#abort === undefined) return;
    const { reason } = this.#abort;
    const isShutdown = isZklError(reason, 'CLIENT_CLOSED');
    for (const tasks of [this.#ownerTasks ?? [], ...(this.#users?.values() ?? [])]) {
      const from = isShutdown ? 0 : tasks.findIndex((task) => task === this.#owner);
      if (from >= 0 && tasks.length > 0 && isRunning(tasks.at(-1)!)) interrupt(tasks.slice(from), reason);
    }
    this.#ownerTasks = this.#users = undefined;
  }

  /** A term can last for months, and see millions of nested functions. */
  #prune(): void {
    if (this.#users === undefined || this.#users.size < this.#pruneAtSize) return;
    for (const task of this.#users.keys()) if (!isRunning(task)) this.#users.delete(task);
    this.#pruneAtSize = 2 * this.#users.size + 16;
  }
}
