import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { setImmediate, setTimeout } from 'node:timers';
import { inspect } from 'node:util';
import type { ClientInterceptor } from '@zkl/client-sdk/internal';
import { TestClusterError } from '../errors.ts';
import { EventQueue, Machine, Random, UNITS_PER_MS, VirtualProcess } from '../virtual-time/index.ts';
import { isAssertion } from './is-assertion.ts';
import { placeOf, shorten, type Site, type TraceEvent } from './trace.ts';
import { expectProgress } from './infinite-loop-watchdog.ts';

/** Whom the running code belongs to: a process, or a real call that is being served. */
export const context: AsyncLocalStorage<{
  process?: ScheduledProcess;
  serving?: Scheduler | undefined;
  isRemote?: boolean;
}> = new AsyncLocalStorage();
export const running = (): ScheduledProcess | undefined => context.getStore()?.process;

/** Like `running`, but not for the scenario and the servers. A remote call gets their process. */
export function runningApplication(): ScheduledProcess | undefined {
  const { process, serving, isRemote = false } = context.getStore() ?? {};
  if (isRemote) return serving?.world;
  return process === process?.scheduler.world ? undefined : process;
}

/** A job that a process has scheduled. */
export interface SeenJob {
  /** The virtual time of its first instance. */
  readonly sinceMs: number;
  /** Its first time after a time of the wall clock, or Infinity. */
  readonly after: (wallMs: number) => number;
  hasRun: boolean;
}

/** Real work for which virtual time stands still. */
interface Wait {
  readonly what: string;
  readonly site: Site;
  readonly isPending?: () => boolean;
}

/** Events per iteration of the real event loop. Node.js drains all microtasks after each. */
const BATCH = 64;
/** A longer poll for real I/O means that this process was not running, so the rest is ignored. */
const POLL_MS_MAX = 100;
/**
 * Shortly before a new hour, day, week, month and year, so that most schedules fire. It is in the
 * past, or a real timer that a remote call has left behind might wait years for its deadline.
 */
export const WALL_START_MS: number = Date.UTC(2023, 11, 31, 23, 59, 30);

/** Runs the events of one simulation, each in a real immediate. */
export class Scheduler {
  readonly machine: Machine;
  /** The process of the scenario, the servers and the network. */
  readonly world: ScheduledProcess;
  readonly trace: TraceEvent[] = [];
  readonly waits: Map<unknown, Wait> = new Map();
  /** The first use of each source of values that the seed does not control. */
  readonly realValues: Map<string, Site> = new Map();
  /** The jobs of `schedule`, by their path on the server. */
  readonly jobs: Map<string, SeenJob> = new Map();
  readonly wallStartMs: number;
  /** They free real resources after the run. */
  readonly cleanups: (() => Promise<void>)[] = [];
  /** Promises, ticks and clock reads since the start of the event. */
  work = 0;
  failure: Error | undefined;
  readonly #seed: number;
  #isOver = false;
  /** Numbers the events, and their random streams. Streams 0 and 1 are the network and faults. */
  #event = 2;
  #numbers: Random | undefined;
  #bytes: Random | undefined;
  #keys: Random | undefined;

  constructor(seed: number, wallStartMs: number = WALL_START_MS) {
    this.wallStartMs = wallStartMs;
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
  get numbers(): Random {
    return (this.#numbers ??= new Random(this.#seed, this.#event));
  }

  /** The source of random bytes. It is separate, so that refilling a pool changes no delay. */
  get bytes(): Random {
    return (this.#bytes ??= new Random(this.#seed, 2 ** 30 + this.#event));
  }

  /** The source of keys. It is separate, because a key may be generated in the first run only. */
  get keys(): Random {
    return (this.#keys ??= new Random(this.#seed, 2 ** 29 + this.#event));
  }

  record(text: () => string, details?: Omit<TraceEvent, 'atMs' | 'text'>): void {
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
    for (let waitedMs = 0, polledAtMs = performance.now(); ;) {
      expectProgress(ioTimeoutMs);
      const before = this.#event;
      for (let count = 0; count < BATCH; count++) setImmediate(this.#step);
      await new Promise((resolve) => setImmediate(resolve));
      const nowMs = performance.now();
      waitedMs = this.#event === before ? waitedMs + Math.min(nowMs - polledAtMs, POLL_MS_MAX) : 0;
      polledAtMs = nowMs;
      const wait = this.#pendingWait();
      if (wait === undefined && this.#isOver) return;
      if (wait === undefined) continue;
      if (waitedMs > ioTimeoutMs) {
        const advice = 'Nothing else runs meanwhile, so it must not wait for a process, a lock or a client';
        const message = `${wait.what} did not finish within ioTimeoutMs ${placeOf(wait.site)}. ${advice}`;
        return this.fail(new TestClusterError('DEADLINE_EXCEEDED', message));
      }
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }

  #pendingWait(): Wait | undefined {
    if (this.waits.size > 0) for (const wait of this.waits.values()) if (wait.isPending?.() !== false) return wait;
    return undefined;
  }

  readonly #step = (): void => {
    if (this.#isOver || this.#pendingWait() !== undefined) return;
    this.work = 0;
    this.#event += 1;
    this.#numbers = this.#bytes = this.#keys = undefined;
    this.machine.queue.runNext(Infinity);
  };
}

/** A process whose callbacks run in the async context in which they were scheduled. */
export class ScheduledProcess extends VirtualProcess {
  readonly scheduler: Scheduler;
  /** Receives what would end a real process. */
  readonly crash: (error: unknown) => void;
  /** The listeners that the process has added to `process`. */
  readonly events: EventEmitter = new EventEmitter();
  readonly onKill: (() => void)[] = [];
  readonly lockWaits: Set<{ readonly what: string; readonly sinceMs: number }> = new Set();
  /** Its `performance.timeOrigin`. */
  readonly originMs: number;
  interceptClient: ClientInterceptor | undefined;

  constructor(name: string, scheduler: Scheduler, crash: (error: unknown) => void) {
    super(name, scheduler.machine, 1, 2);
    this.scheduler = scheduler;
    this.crash = crash;
    this.wallOffsetMs = scheduler.wallStartMs + Math.floor(scheduler.nowMs) - this.wallMs();
    this.originMs = this.wallMs() - this.monotonicMs();
  }

  /** Adds a line to the trace. A replay must repeat the action, but not its details. */
  log(action: string, details: string, isMarked = false): void {
    const key = `${this.name} ${action}`;
    if (this.isAlive) this.scheduler.record(() => `${key} ${details}`, { key, mark: isMarked ? '*' : undefined });
  }

  print(output: string): void {
    const text = (): string => `${this.name} prints: ${shorten(output.trim().split('\n')[0]!)}`;
    if (this.isAlive) this.scheduler.record(text, { isOutput: true });
  }

  waitFor<T>(what: string, acquired: Promise<T>): Promise<T> {
    const wait = { what, sinceMs: this.scheduler.nowMs };
    this.lockWaits.add(wait);
    return acquired.finally(() => this.lockWaits.delete(wait));
  }

  async keepAlive<T>(work: Promise<T>): Promise<T> {
    this.references += 1;
    try {
      return await work;
    } finally {
      this.references -= 1;
    }
  }

  /** Calls the process's own handler, as Node.js would. No handler can hide a failed assertion. */
  onUncaught(error: unknown, event = 'uncaughtException'): void {
    const emit = (): boolean => this.events.emit(event, error) || this.events.emit('uncaughtException', error, event);
    try {
      if (!this.isAlive || isAssertion(error) || !this.enter(emit)) this.crash(error);
    } catch (thrown) {
      this.crash(thrown);
    }
  }

  override kill(): void {
    super.kill();
    for (const callback of this.onKill.splice(0)) callback();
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
        this.onUncaught(error);
      }
    };
  }
}
