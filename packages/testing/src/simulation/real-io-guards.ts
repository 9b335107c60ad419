/** Detects what would escape virtual time, and fails the run instead. */
import { createHook } from 'node:async_hooks';
import { Server, Socket } from 'node:net';
import util from 'node:util';
import { BroadcastChannel, MessagePort, Worker } from 'node:worker_threads';
import { TestClusterError } from '../errors.ts';
import { replace } from '../virtual-time/virtual-globals.ts';
import { isLoadingModule, onPromise } from './vitest-imports.ts';
import { running, type ScheduledProcess } from './scheduler.ts';
import { placeOf, siteOf } from './trace.ts';
import { writeFatal } from './write-fatal.ts';

/** Async resources that depend on other programs or on real time. */
const UNCONTROLLED =
  /^(TCP|UDP|PIPECONNECT|GET(ADDR|NAME)INFO|QUERYWRAP|PROCESSWRAP|WORKER$|FSEVENT|STATWATCHER|Timeout|Immediate)/;
/** Reads and writes of files and modules, which finish by themselves. */
const AWAITED = /^(FSREQ|FILEHANDLECLOSEREQ)/;
/** The promises, ticks and clock reads in one event that count as an endless loop. */
const WORK_MAX = 1_000_000;

function fail(owner: ScheduledProcess, what: string, advice: string): TestClusterError {
  const error = new TestClusterError('WRONG_STATE', `${owner.name} ${what} ${placeOf(siteOf(fail))}. ${advice}`);
  owner.scheduler.fail(error);
  return error;
}

const failLoop = (owner: ScheduledProcess): Error =>
  fail(owner, 'is in a loop that never yields', 'Await a timer in it, or time cannot pass');

const failHelper = (owner: ScheduledProcess, name: string): Error =>
  fail(owner, `used util.${name}`, 'Its timer and clock are real, so use a version built on setTimeout');

function failIo(owner: ScheduledProcess, what: string): Error {
  const [, helper] = /node:internal\/util\/(throttle|debounce):/.exec(siteOf(failIo).stack ?? '') ?? [];
  if (helper !== undefined) return failHelper(owner, helper);
  if (what === 'Timeout' || what === 'Immediate')
    return fail(owner, 'set a real timer', 'Import the simulation before the module that sets it');
  return fail(
    owner,
    `used real I/O (${what})`,
    'Create clients inside the process, and use p.remote() or sim.outside() for the rest',
  );
}

/** Like `running`, but throws in a loop that polls a clock. */
export function countedRunning(): ScheduledProcess | undefined {
  const owner = running();
  if (owner !== undefined && (owner.scheduler.work += 1) > WORK_MAX) throw failLoop(owner);
  return owner;
}

/**
 * A hook must not throw, so this makes the loop's next promise never settle: `await` calls the
 * `then` of a promise with a foreign constructor. A loop that awaits no promise cannot be stopped.
 */
function stopLoop(owner: ScheduledProcess, resource: object): void {
  const { work, failure = failLoop(owner) } = owner.scheduler;
  Object.assign(resource, { constructor: Object, then: () => resource });
  if (work < WORK_MAX + 1_000) return;
  writeFatal(failure.message);
  throw failure;
}

/** Node.js caches the `Date` header of responses with a timer that runs no application code. */
const isCachingDate = (): boolean => /\(node:internal\/http:/.test(siteOf(isCachingDate, 10).stack ?? '');

function init(id: number, type: string, _trigger: number, resource: object): void {
  const owner = running();
  if (owner === undefined) return;
  if ((owner.scheduler.work += 1) > WORK_MAX) stopLoop(owner, resource);
  if (type === 'PROMISE') return onPromise(resource);
  if (type === 'zkl.timer' || type === 'TickObject') return;
  if (type === 'Timeout' && isCachingDate()) return;
  // Vitest 3 sets a timeout for each request of a module.
  if (UNCONTROLLED.test(type) && !isLoadingModule()) failIo(owner, type);
  if (type === 'MESSAGEPORT') ownPorts.add(resource);
  if (!AWAITED.test(type)) return;
  owner.scheduler.waits.set(id, { what: type, site: siteOf(init) });
  waitsById.set(id, owner.scheduler.waits);
  completionHook.enable();
}

/** The ports that a process has created. Test runners and module loaders use others. */
const ownPorts = new WeakSet<object>();
const waitsById = new Map<number, Map<unknown, unknown>>();

/** It is called after every callback, so it is only enabled once a process has used a file. */
const completionHook = createHook({
  after(id) {
    waitsById.get(id)?.delete(id);
    waitsById.delete(id);
  },
});

/** The hook slows every promise down, so it is only enabled by the first simulation. */
export const ioHook: { enable(): void } = createHook({ init });

type Throttled = ((...values: unknown[]) => unknown) & { hasImmediateCapacity(): boolean };
type Throttle = (...values: [unknown, number, number, { overflow?: string; maxPending?: number }?]) => Throttled;

/** A throttle that drops a call sets no timer, but it has decided by the real clock. */
function guardThrottle(): void {
  const throttle = Reflect.get(util, 'throttle') as Throttle | undefined;
  if (throttle === undefined) return;
  const apply = (throttled: Throttled, self: unknown, values: unknown[]): unknown => {
    const owner = running();
    if (owner !== undefined && !throttled.hasImmediateCapacity()) throw failHelper(owner, 'throttle');
    return Reflect.apply(throttled, self, values);
  };
  const value: Throttle = (...values) => {
    const drops = values[3]?.overflow === 'drop' || values[3]?.maxPending === 0;
    return drops ? new Proxy(throttle(...values), { apply }) : throttle(...values);
  };
  Object.defineProperty(util, 'throttle', { value, writable: true });
}

export function installGuards(): void {
  guardThrottle();
  const refuse = (what: string) => (owner: ScheduledProcess) => {
    throw failIo(owner, what);
  };
  // Connections and threads that were opened before the run create no async resource.
  const unlessStdio = (socket: unknown) =>
    running() && socket !== process.stdout && socket !== process.stderr ? running() : undefined;
  replace(Socket.prototype, unlessStdio, { write: refuse('a socket'), connect: refuse('a socket') });
  replace(Server.prototype, running, { listen: refuse('a server') });
  replace(Worker.prototype, running, { postMessage: refuse('a worker thread') });
  replace(globalThis, running, { fetch: refuse('fetch') });
  const ifOwnPort = (port: unknown) => (ownPorts.has(port as object) ? running() : undefined);
  replace(MessagePort.prototype, ifOwnPort, { postMessage: refuse('a MessageChannel') });
  replace(BroadcastChannel.prototype, running, { postMessage: refuse('a BroadcastChannel') });
  replace(Atomics, running, { wait: refuse('Atomics.wait'), waitAsync: refuse('Atomics.waitAsync') });
  const { locks } = Object(Reflect.get(globalThis, 'navigator')) as { locks?: object };
  if (locks !== undefined) replace(locks, running, { request: refuse('navigator.locks') });
}
