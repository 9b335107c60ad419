/** Detects what would escape virtual time or end the test runner, and fails the run instead. */
import { createHook } from 'node:async_hooks';
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { runInThisContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import { TestClusterError } from '../errors.js';
import { replace } from '../virtual-time/virtual-globals.js';
import { running, type ScheduledProcess } from './scheduler.js';
import { placeOf, siteOf } from './trace.js';

/** Async resources that depend on other programs or on real time. */
const UNCONTROLLED = /^(TCP|UDP|PIPECONNECT|GETADDRINFO|QUERYWRAP|PROCESSWRAP|WORKER$|FSEVENT|Timeout|Immediate)/;
/** Work of the thread pool, which finishes by itself: files, modules, cryptography, compression. */
const AWAITED = /^(FSREQ|FILEHANDLECLOSEREQ|ZLIB|(?!HTTP)[A-Z\d]+REQUEST$)/;
/** The promises, ticks and clock reads in one event that count as an endless loop. */
const WORK_MAX = 1_000_000;

function fail(owner: ScheduledProcess, what: string, advice: string): TestClusterError {
  const error = new TestClusterError('WRONG_STATE', `${owner.name} ${what} ${placeOf(siteOf(fail))}. ${advice}`);
  owner.scheduler.fail(error);
  return error;
}

const failLoop = (owner: ScheduledProcess): Error =>
  fail(owner, 'is in a loop that never yields', 'Await a timer in it, or time cannot pass');

function failIo(owner: ScheduledProcess, what: string): Error {
  if (what === 'Timeout' || what === 'Immediate')
    return fail(owner, 'set a real timer', 'Import the simulation before the module that sets it');
  return fail(owner, `used real I/O (${what})`, 'Use p.client(), p.remote() or sim.outside()');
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
  writeSync(2, `${failure.message}\n`);
  throw failure;
}

function init(id: number, type: string, _trigger: number, resource: { ondone?: unknown; buffer?: unknown }): void {
  const owner = running();
  if (owner === undefined) return;
  if ((owner.scheduler.work += 1) > WORK_MAX) stopLoop(owner, resource);
  if (type === 'PROMISE') return;
  if (UNCONTROLLED.test(type)) failIo(owner, type);
  if (!AWAITED.test(type)) return;
  // The synchronous forms of cryptography and compression create the resource, but no callback.
  const isPending = (): boolean => type.startsWith('F') || Boolean(resource.ondone ?? resource.buffer);
  owner.scheduler.waits.set(type === 'ZLIB' ? resource : id, { what: type, site: siteOf(init), isPending });
  if (type !== 'ZLIB') waitsById.set(id, owner.scheduler.waits);
}

const waitsById = new Map<number, Map<unknown, unknown>>();

function after(id: number): void {
  if (waitsById.get(id)?.delete(id) === true) waitsById.delete(id);
}

/** The hook slows every promise down, so it is only enabled by the first simulation. */
export const ioHook: { enable(): void } = createHook({ init, after });

export function installGuards(): void {
  const refuse = (what: string) => (owner: ScheduledProcess) => {
    throw failIo(owner, what);
  };
  // Connections and threads that were opened before the run create no async resource.
  const unlessStdio = (socket: unknown) => ((socket as { _isStdio?: boolean })._isStdio ? undefined : running());
  replace(Socket.prototype, unlessStdio, { write: refuse('a socket') });
  replace(Worker.prototype, running, { postMessage: refuse('a worker thread') });
  replace(globalThis, running, { fetch: refuse('fetch') });
  replace(process, running, {
    exit(owner, code = 0) {
      const error = new Error(`process.exit(${String(code)}) ${placeOf(siteOf(Reflect.get(process, 'exit')))}`);
      owner.crash(error);
      throw error;
    },
  });
  // Jest gives tests a copy of `process`, which receives no events.
  const ifUncaught = (_: unknown, event: unknown) =>
    event === 'unhandledRejection' || event === 'uncaughtException' ? running() : undefined;
  replace(runInThisContext('process') as object, ifUncaught, { emit: (owner, _, error) => (owner.crash(error), true) });
}
