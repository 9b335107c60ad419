/** Gives each simulated process its own signals, its own exit, and clients of its cluster. */
import { runInThisContext } from 'node:vm';
import { CLIENT_INTERCEPTOR } from '@zkl/client-sdk/internal';
import { replace } from '../virtual-time/virtual-globals.ts';
import { running, type ScheduledProcess } from './scheduler.ts';
import { placeOf, siteOf } from './trace.ts';

const OWN_EVENT = /^(SIG[A-Z\d]+|exit|beforeExit|uncaughtException|unhandledRejection)$/;
const EMITTER_METHODS = [
  'on',
  'once',
  'off',
  'addListener',
  'prependListener',
  'prependOnceListener',
  'removeListener',
  'removeAllListeners',
  'listeners',
  'listenerCount',
] as const;

/** Thrown to unwind the stack of a process that has ended itself. */
export class ProcessExit extends Error {
  readonly isSuccess: boolean;

  constructor(call: string, isSuccess: boolean) {
    super(`process.${call} ${placeOf(siteOf(end))}`);
    this.isSuccess = isSuccess;
  }
}

function end(owner: ScheduledProcess, call: string, isSuccess = false): never {
  const exit = new ProcessExit(call, isSuccess);
  owner.crash(exit);
  throw exit;
}

export function installProcessGlobals(): void {
  Reflect.set(globalThis, CLIENT_INTERCEPTOR, () => running()?.interceptClient);
  const ifOwnEvent = (_: unknown, event: unknown) => (OWN_EVENT.test(String(event)) ? running() : undefined);
  for (const method of EMITTER_METHODS)
    replace(process, ifOwnEvent, {
      [method]({ events }: ScheduledProcess, event: string, listener: () => void) {
        const result = events[method](event, listener);
        return result === events ? process : result;
      },
    });
  replace(process, running, {
    abort: (owner) => end(owner, 'abort()'),
    exit(owner, code = process.exitCode ?? 0) {
      const listeners = owner.isAlive ? owner.events.listeners('exit') : [];
      owner.events.removeAllListeners('exit');
      for (const listener of listeners) Reflect.apply(listener, process, [code]);
      process.exitCode = undefined;
      end(owner, `exit(${String(code)})`, Number(code) === 0);
    },
  });
  // Shutdown hooks, such as those of NestJS, end by sending the signal again.
  replace(process, (_, pid) => (pid === process.pid ? running() : undefined), {
    kill(owner, _, signal: string | number = 'SIGTERM') {
      if (signal === 0) return true;
      if (owner.events.listenerCount(String(signal)) === 0) end(owner, `kill(process.pid, ${signal})`);
      owner.nextTurn(() => owner.events.emit(String(signal), signal));
      return true;
    },
  });
  // Jest gives tests a copy of `process`, which receives no events.
  const ifUncaught = (_: unknown, event: unknown) =>
    event === 'unhandledRejection' || event === 'uncaughtException' ? running() : undefined;
  replace(runInThisContext('process') as object, ifUncaught, {
    emit: (owner, event: string, error) => (owner.onUncaught(error, event), true),
  });
}
