import { inspect, types } from 'node:util';
import type { Remote } from './api.js';
import type { FaultInjector, Target } from './faults.js';
import type { ScheduledProcess } from './scheduler.js';
import { siteOf } from './trace.js';

const LATENCY_MS_MAX = 5;

const show = (value: unknown): string =>
  inspect(value, { breakLength: Infinity, compact: true, maxStringLength: 70, maxArrayLength: 8 }).slice(0, 120);
const headline = (error: unknown) => String((error as Error | undefined)?.message ?? error).split('\n')[0];
const connectionReset = (): Error => Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });

/** Whether `node:assert`, vitest or Jest threw this, or its cause, as `withLock` may wrap it. */
export function isAssertion(error: unknown): boolean {
  const { name, matcherResult, cause } = Object(error) as Record<string, unknown>;
  return name === 'AssertionError' || matcherResult !== undefined || (cause !== undefined && isAssertion(cause));
}

/** Copies plain data as a network would. A shared row would never be stale, and so hide bugs. */
function copy<T>(value: T, copies = new Map<unknown, unknown>()): T {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value) as T;
  if (types.isMap(value)) return new Map(copy([...value], copies)) as T;
  if (types.isSet(value)) return new Set(value) as T;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (!Array.isArray(value) && prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const result = (Array.isArray(value) ? [] : Object.create(prototype)) as Record<string, unknown>;
  copies.set(value, result);
  for (const [key, item] of Object.entries(value)) result[key] = copy(item, copies);
  return result as T;
}

/** Implements `SimulatedProcess.remote`. A request that was sent outlives its sender. */
export function remote<T extends object>(
  injector: FaultInjector,
  app: Target,
  process: ScheduledProcess,
  root: T,
): Remote<T> {
  const { scheduler } = process;
  const latencyMs = (): number => scheduler.machine.random.fraction() * LATENCY_MS_MAX;

  async function send(method: string, serve: (...values: unknown[]) => unknown, given: unknown[]): Promise<unknown> {
    const [site, sent, values] = [siteOf(send), copy(given), copy(given)];
    const record = (outcome: () => string): void =>
      scheduler.record(() => `${app.name}: ${method}(${sent.map(show).join(', ')}) ${outcome()}`, { site });
    const fault = process.isAlive ? injector.onCall(app, 'remote', method) : { isUnsent: true };
    if (fault.isUnsent === true) return new Promise(() => undefined);
    await Promise.all([fault.heldUntil, scheduler.world.sleep(latencyMs())]);
    if (fault.loses === 'request') {
      record(() => 'does not arrive');
      await process.sleep(latencyMs());
      throw connectionReset();
    }
    // Calls whose delays ended together must not run together.
    await scheduler.world.sleep(0);
    const call = async () => copy(await serve(...values));
    const [result] = await Promise.allSettled([scheduler.outside({ what: `${method}()`, site }, call, true)]);
    const shown = result.status === 'fulfilled' ? copy(result.value) : undefined;
    record(() =>
      result.status === 'fulfilled'
        ? `-> ${shown === undefined ? 'done' : show(shown)}`
        : `throws: ${headline(result.reason)}`,
    );
    // The application might catch a failed assertion of a fake, and hide it.
    if (result.status === 'rejected' && isAssertion(result.reason)) scheduler.fail(result.reason);
    injector.onServed(app, 'remote');
    await process.sleep(latencyMs());
    if (fault.loses === 'response') throw connectionReset();
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }

  function wrap(target: unknown, name: string, self?: unknown): unknown {
    if (Object(target) !== target) return target;
    const serve = (...values: unknown[]): unknown => Reflect.apply(target as () => unknown, self, values);
    // The proxy's own target is empty, because it could not wrap the members of a frozen object.
    return new Proxy(typeof target === 'function' ? () => undefined : {}, {
      get: (_, key) => (typeof key === 'symbol' ? undefined : wrap(Reflect.get(target as object, key), key, target)),
      set: () => false,
      apply: (_, _self, values: unknown[]) => send(name, serve, values),
    });
  }

  return wrap(root, (root as { name?: string }).name || 'call') as Remote<T>;
}
