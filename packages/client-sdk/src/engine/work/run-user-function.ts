/**
 * Runs an application's function for every recipe and adapter: builds its argument, hands out its
 * signal, and decides its outcome.
 *
 * Releasing a lock while its function still runs would start the next holder beside it. So each
 * function runs as a task, and `client.close()` takes these steps:
 *
 * 1. The client's drain (`shutdown-drain.ts`) refuses new tasks and ends the waits of recipes,
 *    except inside a running task. The async context tells in which tasks a caller runs
 *    (`async-task-context.ts`, and `for-await-tasks.ts` for the body of a loop).
 * 2. The drain aborts the signals: those of functions, jobs and all work inside them after the
 *    grace period, and the others at once. By default only jobs have one: half of the timeout.
 * 3. The abort interrupts each task that has taken the signal, and the tasks around it
 *    (`abort-signal-tracking.ts`). So does the end of a wait or a watch that the task depends on.
 * 4. The functions finish, while their calls work and their locks stay held. One that returns after
 *    an interruption may have given up, so {@link Work.call} does not count it as a success. The
 *    recipe turns that {@link Outcome} into its own error or record, and releases its lock.
 * 5. When no task is left, and every handle is released or lost, the client closes its sessions and
 *    connections.
 *
 * The timeout limits only how long `close` waits. It never brings step 5 forward: a late task keeps
 * its lock, and can take others, until it returns or its process exits. For an exit during these
 * steps, see `transport/node/flush-on-exit.ts`.
 */
import { isZklError } from '../../base/api/zkl-error.ts';
import { ifPermitted } from '../../base/runtime/try-node-api.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { callerInterruption, closedError, type Drain } from './shutdown-drain.ts';
import { INSPECT, SignalUse } from './abort-signal-tracking.ts';
import { enclosingTasks, type FunctionRun, type StopRequest, type Task } from './async-task-context.ts';

/** What a function runs under: a lock, a lease or a partition. */
export interface Ownership extends StopRequest {
  /** Why ownership has ended, if it has. The function then fails even if it took no signal. */
  readonly ended?: { readonly reason: unknown } | undefined;
  /** Ownership continues after the function has returned, and so does the use of its signal. */
  readonly outlivesFunction?: boolean;
  /** Why the signal was aborted. Default: its `reason`. */
  readonly reason?: () => unknown;
  /** The function has returned, but may have left work running until the signal is aborted. */
  continueInBackground?(): void;
}

/** How a function has ended. */
export type Outcome<T> =
  | { readonly kind: 'succeeded'; readonly value: T }
  /** It returned after it was asked to stop, so its work may be incomplete. */
  | { readonly kind: 'interrupted'; readonly value: T; readonly reason: unknown }
  /** It threw an error that only says that it was asked to stop. */
  | { readonly kind: 'aborted'; readonly error: unknown; readonly reason: unknown }
  | { readonly kind: 'failed'; readonly error: unknown };

/** The adapters that wrap a recipe find the ownership under this key of its argument. */
const OWNERSHIP: unique symbol = Symbol.for('zkl.ownership');
const TAKE: unique symbol = Symbol('zkl.take');

/** One run of an application's function. */
export class Work {
  readonly task: Task;
  /** For the handover that follows the function. */
  readonly origin: FunctionRun;
  readonly #drain: Drain;
  readonly #ownership: Ownership | undefined;
  /** Created on demand, because most functions never take their signal. */
  #use: SignalUse | undefined;

  constructor(drain: Drain, description: Omit<Task, 'stop'>, ownership?: Ownership) {
    this.#drain = drain;
    this.#ownership = ownership;
    this.task = { stop: ownership, ...description };
    this.origin = { tasks: enclosingTasks().concat(this.task), startMs: performance.now() };
  }

  /** Builds the function's argument. Reading its `signal` takes it. */
  argument<F extends object>(fields: F): F & { readonly signal: AbortSignal } {
    return Object.assign(new Argument(() => this.#track().take(), this.#ownership), fields);
  }

  /** For an API whose argument is the signal itself. Only reading or listening to that takes it. */
  get bareSignal(): AbortSignal {
    this.#track();
    return this.#ownership!.untrackedSignal;
  }

  /**
   * Runs `steps` as the task: the call of the function, and whatever else the client must stay open
   * for, such as the record of a success.
   *
   * @throws {@link ZklError} `CLIENT_CLOSED` instead of calling it, if it is too late to start.
   */
  run<T>(steps: () => T | Promise<T>): Promise<T> {
    if (this.#jobInterruption() === undefined) return this.#drain.run(this.task, steps);
    // Its success could not be recorded, so another process would repeat it.
    this.#drain.interruptCallers();
    return Promise.reject(closedError());
  }

  /** Like `run`, for a caller that enters the task itself. Call the result once, at its end. */
  start(): () => void {
    return this.#drain.start(this.task);
  }

  /** Calls the function, inside the task. Never rejects. */
  async call<T>(fn: () => T | Promise<T>): Promise<Outcome<T>> {
    try {
      const value = await fn();
      const interruption = this.#finish();
      return interruption ? { kind: 'interrupted', value, reason: interruption.reason } : { kind: 'succeeded', value };
    } catch (error) {
      const interruption = this.#finish();
      return interruption && ifPermitted(() => isAbortError(error, interruption.reason))
        ? { kind: 'aborted', error, reason: interruption.reason }
        : { kind: 'failed', error };
    }
  }

  /** From now on, a task that does not finish is reported as waiting for zkl. */
  awaitRecord(what: 'success' | 'result'): void {
    this.task.stuckMessage = `${this.task.name} has returned, but zkl has not confirmed the record of its ${what}, so it may run again. Check that a majority of the servers is reachable`;
  }

  /** Whether the shutdown is the reason, and another function of this client encloses this one. */
  isNestedInShutdown(reason: unknown): boolean {
    return this.#drain.enclosing().some((task) => task !== this.task) && isZklError(reason, 'CLIENT_CLOSED');
  }

  #track(): SignalUse {
    const ownership = this.#ownership!;
    const check = (): AbortSignal => ownership.untrackedSignal;
    return (this.#use ??= new SignalUse(check(), { owner: this.task, check, reason: ownership.reason }));
  }

  /** Returns why the function's work may be incomplete, if it may. */
  #finish(): Task['interruption'] {
    const own = this.#ownership?.ended ?? this.task.interruption;
    if (this.#ownership?.outlivesFunction !== true) this.#use?.finish();
    return own ?? this.#jobInterruption();
  }

  /**
   * A job may have learned of the shutdown through a variable of an outer function. Repeating a
   * finished job is allowed, but recording an unfinished one would lose it.
   */
  #jobInterruption(): Task['interruption'] {
    return this.task.isJob === true ? callerInterruption(this.#drain) : undefined;
  }
}

/**
 * An argument or a handle. Its `signal` is an own property, so that a copy has it. Making the copy
 * therefore takes the signal, whereas serializing or inspecting the object does not.
 */
export class SignalCarrier {
  declare readonly signal: AbortSignal;
  /** A private field could not be read through a proxy around this object. */
  declare readonly [TAKE]: () => AbortSignal;
  /** All objects share one getter, because V8 makes an object slow that has a getter of its own. */
  static readonly #signal: PropertyDescriptor = {
    configurable: true,
    enumerable: true,
    get(this: SignalCarrier) {
      return this[TAKE]();
    },
  };

  constructor(take: () => AbortSignal) {
    Object.defineProperty(this, TAKE, { configurable: true, value: take });
    Object.defineProperty(this, 'signal', SignalCarrier.#signal);
  }

  toJSON(): object {
    return fieldsOf(this, (value) => (typeof value === 'bigint' ? String(value) : value));
  }

  [INSPECT](): object {
    return fieldsOf(this, (value) => value);
  }
}

function fieldsOf(carrier: SignalCarrier, convert: (value: unknown) => unknown): object {
  const names = Object.keys(carrier).filter((name) => name !== 'signal');
  return Object.fromEntries(names.map((name) => [name, convert(Reflect.get(carrier, name))]));
}

class Argument extends SignalCarrier {
  declare readonly [OWNERSHIP]: Ownership | undefined;

  constructor(take: () => AbortSignal, ownership: Ownership | undefined) {
    super(take);
    Object.defineProperty(this, OWNERSHIP, { configurable: true, value: ownership });
  }
}

/** Whether the ownership that an argument stands for has ended. A shutdown does not end it. */
export function hasEnded(argument: object): boolean {
  return (argument as Partial<Argument>)[OWNERSHIP]?.ended !== undefined;
}

/** For an adapter that keeps an argument's ownership after the user's function has returned. */
export function continueInBackground(argument: object): void {
  (argument as Partial<Argument>)[OWNERSHIP]?.continueInBackground?.();
}

/** Builds a handle, or an adapter's argument, from its other fields. */
export function withSignal<F extends object>(fields: F, take: () => AbortSignal): F & { readonly signal: AbortSignal } {
  return Object.assign(new SignalCarrier(take), fields);
}

/**
 * Returns the `take` of a signal without a function of its own, which is aborted with the first of
 * its sources. Each use of it reads the sources again, and so takes them too.
 */
export function derivedSignal(sources: () => readonly AbortSignal[]): () => AbortSignal {
  let use: SignalUse | undefined;
  // The release aborts one of the sources, which detaches the joined signal from all.
  return () => (use ??= new SignalUse(joinSignals(sources()).signal, { check: sources })).take();
}

/** Whether an error only says that the signal was aborted, as `fetch` and Node.js report that. */
function isAbortError(error: unknown, reason: unknown): boolean {
  return error === reason || isZklError(error, 'ABORTED') || (error as Error | undefined)?.name === 'AbortError';
}
