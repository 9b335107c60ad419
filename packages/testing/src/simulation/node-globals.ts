/** Replaces the timers, clocks and random numbers that only applications use. */
import nodeCrypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import { TestClusterError } from '../errors.js';
import type { Random } from '../virtual-time/random.js';
import { fillRandom, installGlobals, replace, replaceTimers, type Sources } from '../virtual-time/virtual-globals.js';
import { countedRunning } from './guards.js';
import { context, running } from './scheduler.js';
import { siteOf } from './trace.js';

type Options = { signal?: AbortSignal } | undefined;

/** A remote call has real timers for its I/O, but its timestamps and ids must be repeatable. */
const sources: Sources = {
  process: countedRunning,
  wallClock: () => countedRunning() ?? context.getStore()?.serving?.world,
  random: () => (context.getStore()?.isRemote ? context.getStore()?.serving : running()?.scheduler)?.values,
};

/** With `ms` of null, it waits for the next iteration of the event loop. */
function sleep(ms: number | null, value: unknown, { signal }: Options = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const fields = { name: 'AbortError', code: 'ABORT_ERR' };
    const abort = (): void =>
      reject(Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), fields));
    const wake = (): void => (signal?.removeEventListener('abort', abort), resolve(value));
    if (signal?.aborted === true) return abort();
    signal?.addEventListener('abort', abort, { once: true });
    return void (ms === null ? timers.setImmediate(wake) : timers.setTimeout(wake, ms));
  });
}

const uuid = (random: Random): string =>
  fillRandom(random, Buffer.alloc(15))
    .toString('hex')
    .replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');

function fill(random: Random, target: ArrayBufferView | ArrayBuffer, offset = 0, size?: number): unknown {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target);
  const unit = (view as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1;
  fillRandom(
    random,
    new Uint8Array(view.buffer, view.byteOffset + offset * unit, unit * (size ?? view.byteLength / unit - offset)),
  );
  return target;
}

/** Adds the form that takes a callback as its last argument. */
const orCallback =
  (draw: (random: Random, ...values: never[]) => unknown) =>
  (random: Random, ...values: unknown[]): unknown => {
    const callback = typeof values.at(-1) === 'function' ? (values.pop() as (...result: unknown[]) => void) : undefined;
    const result = draw(random, ...(values as never[]));
    return callback === undefined ? result : void timers.setImmediate(callback, null, result);
  };

const fakeable = () => ({ setTimeout, setInterval, setImmediate, Date, 'Date.now': Date.now, performance });
let installed: Record<string, unknown> = {};

/** Fake timers would take the place of virtual time. */
export function rejectFakeTimers(): void {
  const [name] = Object.entries(fakeable()).find(([key, value]) => installed[key] !== value) ?? [];
  const advice = 'Import the simulation before any fake timers, and restore them, as with vi.useRealTimers()';
  if (name !== undefined)
    throw new TestClusterError('WRONG_STATE', `${name} is faked, but simulate() has its own clock. ${advice}`);
}

export function installNodeGlobals(): void {
  installGlobals(sources);
  replaceTimers(timers, sources);
  replace(timerPromises, running, {
    setTimeout: (_, ms = 1, value, options: Options) => sleep(Number(ms), value, options),
    setImmediate: (_, value, options: Options) => sleep(null, value, options),
    async *setInterval(_, ms = 1, value, options: Options) {
      for (;;) yield await sleep(Number(ms), value, options);
    },
  });
  replace(timerPromises.scheduler, running, {
    wait: (_, ms: number, options: Options) => sleep(ms, undefined, options),
    yield: () => sleep(null, undefined),
  });
  replace(process.hrtime, sources.process, { bigint: (owner) => BigInt(owner.monotonicMs() * 1e6) });
  replace(process, sources.process, {
    uptime: (owner) => owner.monotonicMs() / 1_000,
    hrtime(owner, [seconds, nanos]: [number, number] = [0, 0]) {
      const elapsed = owner.monotonicMs() * 1e6 - seconds * 1e9 - nanos;
      return [Math.floor(elapsed / 1e9), elapsed % 1e9];
    },
  });
  replace(crypto, sources.random, { randomUUID: uuid });
  // node-cron remembers its tasks by UUID across runs, and would reject those of a replay.
  const isNodeCron = (): boolean => /node_modules.node-cron/.test(siteOf(isNodeCron, 3).stack ?? '');
  replace(nodeCrypto, () => (running() && isNodeCron() ? undefined : sources.random()), { randomUUID: uuid });
  replace(nodeCrypto, sources.random, {
    randomBytes: orCallback((random, size: number) => fillRandom(random, Buffer.alloc(size))),
    randomInt: orCallback((random, a: number, b?: number) =>
      b === undefined ? random.below(a) : random.between(a, b - 1),
    ),
    randomFill: orCallback(fill),
    randomFillSync: fill,
  });
  globalThis.Date = Date.prototype.constructor = new Proxy(Date, {
    construct: (real, values, target) =>
      Reflect.construct(real, values.length > 0 ? values : [real.now()], target) as Date,
  });
  syncBuiltinESMExports();
  installed = fakeable();
}
