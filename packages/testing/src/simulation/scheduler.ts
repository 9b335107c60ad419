import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import { setImmediate, setTimeout } from 'node:timers';
import { inspect } from 'node:util';
import { TestClusterError } from '../errors.js';
import { EventQueue, Machine, Random, UNITS_PER_MS, VirtualProcess } from '../virtual-time/index.js';
import { placeOf, type Site, type TraceEvent } from './trace.js';
import { expectProgress } from './watchdog.js';

/** Whom the running code belongs to: a process, or a real call that is being served. */
export const context: AsyncLocalStorage<{
  process?: ScheduledProcess;
  serving?: Scheduler | undefined;
  isRemote?: boolean;
}> = new AsyncLocalStorage();
export const running = (): ScheduledProcess | undefined => context.getStore()?.process;

/** Real work for which virtual time stands still. */
interface Wait {
  readonly what: string;
  readonly site: Site;
  readonly isPending?: () => boolean;
}

/** Events per iteration of the real event loop. Node.js drains all microtasks after each. */
const BATCH = 64;
/**
 * Shortly before a new hour, day, week, month and year, so that most schedules fire. It is in the
 * past, or a real timer that a remote call has left behind might wait years for its deadline.
 */
const WALL_START_MS = Date.UTC(2023, 11, 31, 23, 59, 30);
/** Vitest loads modules through messages to another process, which no async hook reports. */
const vitest = Reflect.get(globalThis, '__vitest_worker__') as { resolvingModules?: Set<string> } | undefined;

/** Runs the events of one simulation, each in a real immediate. */
export class Scheduler {
  readonly machine: Machine;
  /** The process of the scenario, the servers and the network. */
  readonly world: ScheduledProcess;
  readonly trace: TraceEvent[] = [];
  readonly waits: Map<unknown, Wait> = new Map();
  /** Promises, ticks and clock reads since the start of the event. */
  work = 0;
  failure: Error | undefined;
  readonly #seed: number;
  #isOver = false;
  /** Numbers the events, and their random streams. Streams 0 and 1 are the network and faults. */
  #event = 2;
  #values: Random | undefined;

  constructor(seed: number) {
    this.#seed = seed;
    this.machine = new Machine(new EventQueue(), new Random(seed));
    this.world = new ScheduledProcess('the scenario', this, (error) => this.fail(error));
  }

  get nowMs(): number {
    return this.machine.queue.now / UNITS_PER_MS;
  }

  /**
   * The source of `Math.random` and the like. It starts anew at each event, because libraries keep
   * pools of random bytes between runs, and so draw more numbers in some runs than in others.
   */
  get values(): Random {
    return (this.#values ??= new Random(this.#seed, this.#event));
  }

  record(text: () => string, details?: Pick<TraceEvent, 'mark' | 'site'>): void {
    if (this.failure === undefined) this.trace.push({ atMs: this.nowMs, text, ...details });
  }

  fail(error: unknown): void {
    this.failure ??=
      typeof (error as Error | undefined)?.message === 'string' ? (error as Error) : new Error(inspect(error));
    this.#isOver = true;
  }

  /** Runs `call` with real timers and I/O. Virtual time stands still until it has settled. */
  async outside<T>(wait: Wait, call: () => T, isRemote = false): Promise<Awaited<T>> {
    const store = { serving: this as Scheduler | undefined, isRemote };
    this.waits.set(store, wait);
    try {
      return await context.run(store, call);
    } finally {
      // A connection that the call has opened keeps its context, and needs the real clock again.
      store.serving = undefined;
      this.waits.delete(store);
    }
  }

  /** Runs events until `main` has settled or the run has failed. */
  async run(main: () => Promise<void>, ioTimeoutMs: number): Promise<void> {
    void this.world.enter(() =>
      main().then(
        () => (this.#isOver = true),
        (error: unknown) => this.fail(error),
      ),
    );
    for (let sinceMs = performance.now(); ;) {
      expectProgress(ioTimeoutMs);
      const before = this.#event;
      for (let count = 0; count < BATCH; count++) setImmediate(this.#step);
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#event !== before) sinceMs = performance.now();
      const wait = this.#pendingWait();
      if (wait === undefined && this.#isOver) return;
      if (wait === undefined) continue;
      if (performance.now() - sinceMs > ioTimeoutMs) {
        const advice = 'Nothing else runs meanwhile, so it must not wait for a process, a lock or a client';
        const message = `${wait.what} did not finish within ioTimeoutMs ${placeOf(wait.site)}. ${advice}`;
        return this.fail(new TestClusterError('DEADLINE_EXCEEDED', message));
      }
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }

  #pendingWait(): Wait | undefined {
    for (const [key, wait] of this.waits) {
      if (wait.isPending?.() !== false) return wait;
      this.waits.delete(key);
    }
    return vitest?.resolvingModules?.size ? { what: 'import()', site: {} } : undefined;
  }

  readonly #step = (): void => {
    if (this.#isOver || this.#pendingWait() !== undefined) return;
    [this.work, this.#event, this.#values] = [0, this.#event + 1, undefined];
    this.machine.queue.runNext(Infinity);
  };
}

/** A process whose callbacks run in the async context in which they were scheduled. */
export class ScheduledProcess extends VirtualProcess {
  readonly scheduler: Scheduler;
  /** Receives what would end a real process. */
  readonly crash: (error: unknown) => void;

  constructor(name: string, scheduler: Scheduler, crash: (error: unknown) => void) {
    super(name, scheduler.machine, 1, 2);
    this.scheduler = scheduler;
    this.crash = crash;
    this.wallOffsetMs = WALL_START_MS + Math.floor(scheduler.nowMs) - this.wallMs();
  }

  enter<T>(call: () => T): T {
    return context.run({ process: this }, call);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => super.afterMs(ms, resolve));
  }

  /** As in Node.js, a timer is about 1 ms late. Rate limiters depend on that. */
  override afterMs(ms: number, callback: () => void): void {
    super.afterMs(ms + 1, this.#bind(callback));
  }

  override nextTurn(callback: () => void): void {
    super.nextTurn(this.#bind(callback));
  }

  #bind(callback: () => void): () => void {
    const scope = new AsyncResource('zkl.timer');
    return () => {
      try {
        scope.runInAsyncScope(callback);
      } catch (error) {
        this.crash(error);
      }
    };
  }
}
