import { createHash } from 'node:crypto';
import os from 'node:os';
import type { Random } from './random.ts';
import type { VirtualProcess } from './virtual-process.ts';

/** What the running code should use. With undefined it gets the real timers, clock or numbers. */
export interface Sources {
  readonly process: () => VirtualProcess | undefined;
  readonly wallClock: () => VirtualProcess | undefined;
  readonly random: () => Random | undefined;
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- The originals have any signature.
type Table<Source> = Record<string, (source: Source, ...values: any[]) => unknown>;
type Callback = (...values: unknown[]) => unknown;

/**
 * Replaces functions of an object. Each calls its original if `find`, given the receiver and the
 * first argument, returns undefined. Returns a function that restores the originals.
 */
export function replace<Source>(
  object: object,
  find: (self: unknown, first: unknown) => Source | undefined,
  table: Table<Source>,
): () => void {
  const undo = Object.entries(table).map(([name, virtual]) => {
    const [real, before] = [Reflect.get(object, name) as Callback, Object.getOwnPropertyDescriptor(object, name)];
    function value(this: unknown, ...values: unknown[]): unknown {
      const source = find(this, values[0]);
      return source === undefined ? real.apply(this ?? object, values) : virtual(source, ...values);
    }
    // This keeps `hrtime.bigint`, and what `util.promisify` returns for a timer function.
    Object.defineProperties(value, Object.getOwnPropertyDescriptors(real));
    Object.defineProperty(object, name, { value, configurable: true, writable: true });
    return () => (before ? Object.defineProperty(object, name, before) : Reflect.deleteProperty(object, name));
  });
  return () => undo.forEach((restore) => restore());
}

/** The timers that were converted to a number. The ids start above those of real timers. */
const timersById = new Map<unknown, VirtualTimer>();
let lastId = 2 ** 30;

/** The handle that `setTimeout`, `setInterval` and `setImmediate` return. */
class VirtualTimer {
  readonly #owner: VirtualProcess;
  readonly #ms: number | undefined;
  readonly #callback: Callback;
  readonly #values: unknown[];
  readonly #repeats: boolean;
  #generation = 0;
  #id: number | undefined;
  #isPending = false;
  #hasRef = true;

  /** @param ms - Undefined for an immediate. */
  constructor(owner: VirtualProcess, ms: number | undefined, callback: Callback, values: unknown[], repeats = false) {
    if (typeof callback !== 'function') throw new TypeError('The "callback" argument must be of type function');
    this.#owner = owner;
    this.#ms = ms;
    this.#callback = callback;
    this.#values = values;
    this.#repeats = repeats;
    this.refresh();
  }

  refresh(): this {
    if (this.#generation < 0) return this;
    const generation = (this.#generation += 1);
    const fire = (): void => {
      if (generation !== this.#generation) return;
      this.#setState(this.#repeats, this.#hasRef);
      try {
        this.#callback(...this.#values);
      } finally {
        // As in Node.js, all intervals that elapse during a pause cause one callback after it.
        if (this.#repeats) this.#schedule(fire);
      }
    };
    this.#schedule(fire);
    return this.#setState(true, this.#hasRef);
  }

  ref(): this {
    return this.#setState(this.#isPending, true);
  }

  unref(): this {
    return this.#setState(this.#isPending, false);
  }

  /** Always true, or the client would wait for `beforeExit`, which no simulated process emits. */
  hasRef(): boolean {
    return true;
  }

  close(): this {
    this.#generation = -1;
    timersById.delete(this.#id);
    return this.#setState(false, this.#hasRef);
  }

  #schedule(fire: () => void): void {
    if (this.#ms === undefined) this.#owner.nextTurn(fire);
    else this.#owner.afterMs(this.#ms, fire);
  }

  #setState(isPending: boolean, hasRef: boolean): this {
    this.#owner.references += Number(isPending && hasRef) - Number(this.#isPending && this.#hasRef);
    this.#isPending = isPending;
    this.#hasRef = hasRef;
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    timersById.set((this.#id ??= lastId += 1), this);
    return this.#id;
  }
}

/** As in Node.js, a delay that is out of range counts as 1 ms. */
const inRange = (ms: number): number => (ms < 2 ** 31 ? +ms : 1);
const findTimer = (_: unknown, timer: unknown): VirtualTimer | undefined =>
  timer instanceof VirtualTimer ? timer : timersById.get(typeof timer === 'string' ? Number(timer) : timer);
const close = (timer: VirtualTimer): void => void timer.close();

/** Replaces the timer functions of an object. A timer belongs to the process that sets it. */
export function replaceTimers(object: object, { process }: Sources): (() => void)[] {
  return [
    replace(object, process, {
      setTimeout: (owner, call: Callback, ms: number, ...values) => new VirtualTimer(owner, inRange(ms), call, values),
      setInterval: (owner, call: Callback, ms: number, ...values) =>
        new VirtualTimer(owner, inRange(ms), call, values, true),
      setImmediate: (owner, call: Callback, ...values) => new VirtualTimer(owner, undefined, call, values),
    }),
    replace(object, findTimer, { clearTimeout: close, clearInterval: close, clearImmediate: close }),
  ];
}

export function fillRandom<T extends ArrayBufferView>(random: Random, view: T): T {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  for (let at = 0; at < bytes.length; at++) bytes[at] = random.below(256);
  return view;
}

/** Replaces the global timers, clocks and random numbers until the returned function is called. */
export function installGlobals(sources: Sources): () => void {
  const undo = [
    ...replaceTimers(globalThis, sources),
    replace(AbortSignal, sources.process, {
      timeout(owner, ms: number) {
        const controller = new AbortController();
        owner.afterMs(ms, () => controller.abort(new DOMException('The operation timed out', 'TimeoutError')));
        return controller.signal;
      },
    }),
    replace(performance, sources.process, { now: (owner) => owner.monotonicMs() }),
    replace(os, sources.process, { uptime: (owner) => owner.sinceBootMs() / 1_000 }),
    replace(Date, sources.wallClock, { now: (owner) => owner.wallMs() }),
    replace(Math, sources.random, { random: (random) => random.fraction() }),
    replace(crypto, sources.random, { getRandomValues: fillRandom }),
    // The original finishes on another thread, at an unpredictable time.
    replace(crypto.subtle, sources.process, {
      async digest(_, algorithm: string | { name: string }, data: Uint8Array | ArrayBuffer) {
        const hash = createHash(typeof algorithm === 'string' ? algorithm : algorithm.name);
        return new Uint8Array(hash.update(ArrayBuffer.isView(data) ? data : new Uint8Array(data)).digest()).buffer;
      },
    }),
  ];
  return () => undo.forEach((restore) => restore());
}
