/** Replaces the timers, clocks and random numbers that only applications use. */
import nodeCrypto from 'node:crypto';
import { EventEmitter, on } from 'node:events';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import util from 'node:util';
import { TestClusterError } from '../errors.ts';
import { Random } from '../virtual-time/random.ts';
import { fillRandom, installGlobals, replace, replaceTimers, type Sources } from '../virtual-time/virtual-globals.ts';
import { installClocks } from './clocks.ts';
import { countedRunning } from './real-io-guards.ts';
import { context, running } from './scheduler.ts';
import { placeOf, siteOf } from './trace.ts';

type Options = { signal?: AbortSignal; ref?: boolean } | undefined;

const seeded = () => (context.getStore()?.isRemote ? context.getStore()?.serving : running()?.scheduler);

/** A remote call has real timers for its I/O, but its timestamps and ids must be repeatable. */
const sources: Sources = {
  process: countedRunning,
  wallClock: () => countedRunning() ?? context.getStore()?.serving?.world,
  random: () => seeded()?.numbers,
};

const POOL_BYTES_MIN = 256;
const forPools = new Random(0);

/**
 * Libraries such as nanoid keep a pool of random bytes between runs. If a replay refilled it with
 * the same bytes, the ids that were left in it would be issued twice.
 */
function bytesFor(_?: unknown, target?: unknown): Random | undefined {
  const bytes = seeded()?.bytes;
  const size = typeof target === 'number' ? target : ((target as ArrayBuffer | undefined)?.byteLength ?? 0);
  return bytes && size >= POOL_BYTES_MIN && placeOf(siteOf(bytesFor, 2)).includes('node_modules') ? forPools : bytes;
}

/** With `ms` of null, it waits for the next iteration of the event loop. */
function sleep(ms: number | null, value: unknown, { signal, ref = true }: Options = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer[Symbol.dispose]();
      const fields = { name: 'AbortError', code: 'ABORT_ERR' };
      reject(Object.assign(new Error('The operation was aborted', { cause: signal?.reason }), fields));
    };
    const wake = (): void => (signal?.removeEventListener('abort', abort), resolve(value));
    const timer = ms === null ? timers.setImmediate(wake) : timers.setTimeout(wake, ms);
    if (!ref) timer.unref();
    if (signal?.aborted === true) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

/** As in Node.js, the interval keeps running while the consumer works, and its ticks add up. */
async function* ticks(ms: number, value: unknown, { signal, ref = true }: Options = {}): AsyncGenerator {
  const emitter = new EventEmitter();
  const events = on(emitter, 'tick', signal && { signal });
  const timer = timers.setInterval(() => emitter.emit('tick'), ms);
  if (!ref) timer.unref();
  try {
    for await (const _ of events) yield value;
  } finally {
    timer.close();
  }
}

const uuid = (random: Random): string =>
  fillRandom(random, Buffer.alloc(15))
    .toString('hex')
    .replace(/(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-');

function uuidV7(random: Random): string {
  const time = Date.now().toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${uuid(random).slice(15)}`;
}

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
  // Loaded later, it would combine virtual timers with the real clock, and escape the guards.
  Reflect.get(util, 'throttle');
  installGlobals(sources);
  replaceTimers(timers, sources);
  replace(timerPromises, running, {
    setTimeout: (_, ms = 1, value, options: Options) => sleep(Number(ms), value, options),
    setImmediate: (_, value, options: Options) => sleep(null, value, options),
    setInterval: (_, ms = 1, value, options: Options) => ticks(Number(ms), value, options),
  });
  replace(timerPromises.scheduler, running, {
    wait: (_, ms: number, options: Options) => sleep(ms, undefined, options),
    yield: () => sleep(null, undefined),
  });
  installClocks(sources);
  replace(crypto, bytesFor, { randomUUID: uuid, getRandomValues: fillRandom });
  // node-cron remembers its tasks by UUID across runs, and would reject those of a replay.
  const isNodeCron = (): boolean => /node_modules.node-cron/.test(siteOf(isNodeCron, 3).stack ?? '');
  replace(nodeCrypto, () => (running() && isNodeCron() ? undefined : bytesFor()), { randomUUID: uuid });
  if ('randomUUIDv7' in nodeCrypto) replace(nodeCrypto, bytesFor, { randomUUIDv7: uuidV7 });
  replace(nodeCrypto, bytesFor, {
    randomBytes: orCallback((random, size: number) => fillRandom(random, Buffer.alloc(size))),
    randomFill: orCallback(fill),
    randomFillSync: fill,
  });
  for (const alias of ['pseudoRandomBytes', 'prng', 'rng'])
    if (alias in nodeCrypto) Reflect.set(nodeCrypto, alias, nodeCrypto.randomBytes);
  replace(nodeCrypto, sources.random, {
    randomInt: orCallback((random, a: number, b?: number) =>
      b === undefined ? random.below(a) : random.between(a, b - 1),
    ),
  });
  installed = fakeable();
}
