import { types } from 'node:util';
import type { Remote } from './public-types.ts';
import type { CallFault, FaultInjector, Target } from './faults.ts';
import { isAssertion } from './is-assertion.ts';
import type { ScheduledProcess } from './scheduler.ts';
import { show, siteOf } from './trace.ts';

export const LATENCY_MS_MAX = 5;

/** Runs real I/O for a remote call, while virtual time stands still. */
export type Perform = (call: () => unknown) => Promise<unknown>;
type Serve = (values: unknown[], perform: Perform) => Promise<unknown>;
/** Sends a call through the simulated network. `serve` runs when it arrives. */
export type Send = (method: string, values: unknown[], serve: Serve, callee?: unknown) => Promise<unknown>;

const headline = (error: unknown) => String((error as Error | undefined)?.message ?? error).split('\n')[0];
export const connectionReset = (): Error => Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });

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

/** A request that was sent outlives its sender. */
export function sender(injector: FaultInjector, app: Target, process: ScheduledProcess): Send {
  const { scheduler } = process;
  const latencyMs = (): number => scheduler.machine.random.fraction() * LATENCY_MS_MAX;

  async function send(method: string, given: unknown[], serve: Serve, callee: unknown): Promise<unknown> {
    const [site, sent, values] = [siteOf(send, 8), copy(given), copy(given)];
    const record = (kind: string, outcome: () => string): void =>
      scheduler.record(() => `${app.name}: ${method}(${sent.map(show).join(', ')}) ${outcome()}`, {
        site,
        call: { by: app.name, method },
        key: `${app.name} ${method} ${kind}`,
      });
    const fault: CallFault = process.isAlive
      ? injector.onCall(app, 'remote', method, sent, callee)
      : { isUnsent: true };
    if (fault.isUnsent === true) return new Promise(() => undefined);
    await Promise.all([fault.heldUntil, scheduler.world.sleep(latencyMs())]);
    if (fault.loses === 'request') {
      record('lost', () => 'does not arrive');
      await process.sleep(latencyMs());
      throw connectionReset();
    }
    // Calls whose delays ended together must not run together.
    await scheduler.world.sleep(0);
    const perform: Perform = (call) =>
      scheduler.outside({ what: `${method}()`, site }, async () => copy(await call()), true);
    const [result] = await Promise.allSettled([serve(values, perform)]);
    const shown = result.status === 'fulfilled' ? copy(result.value) : undefined;
    // A count or a flag that differs in a replay reveals leftover state. Other values may hold ids.
    record(typeof shown === 'number' || typeof shown === 'boolean' ? String(shown) : result.status, () =>
      result.status === 'fulfilled'
        ? `-> ${shown === undefined ? 'done' : show(shown)}`
        : `throws: ${headline(result.reason)}`,
    );
    // The application might catch a failed assertion of a fake, and hide it.
    if (result.status === 'rejected' && isAssertion(result.reason)) scheduler.fail(result.reason);
    injector.onServed(app, 'remote', fault);
    if (process.isAlive) injector.onResponse(app, fault, shown);
    await process.sleep(latencyMs());
    if (fault.loses === 'response') throw connectionReset();
    if (result.status === 'rejected') throw result.reason;
    return result.value;
  }

  return (method, values, serve, callee) => process.keepAlive(send(method, values, serve, callee));
}

/** Implements `SimulatedProcess.remote`. */
export function remote<T extends object>(send: Send, root: T): Remote<T> {
  function wrap(target: unknown, name: string, self?: unknown): unknown {
    if (Object(target) !== target) return target;
    const serve: Serve = (values, perform) => perform(() => Reflect.apply(target as () => unknown, self, values));
    // The proxy's own target is empty, because it could not wrap the members of a frozen object.
    return new Proxy(typeof target === 'function' ? () => undefined : {}, {
      get: (_, key) => (typeof key === 'symbol' ? undefined : wrap(Reflect.get(target as object, key), key, target)),
      set: () => false,
      apply: (_, _self, values: unknown[]) => send(name, values, serve, target),
    });
  }

  return wrap(root, (root as { name?: string }).name || 'call') as Remote<T>;
}
