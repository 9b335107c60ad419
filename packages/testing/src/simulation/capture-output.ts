/** Sends what an entry file's logger writes to stdout and stderr to the trace. */
import fs from 'node:fs';
import { replace } from '../virtual-time/virtual-globals.ts';
import { running, type ScheduledProcess } from './scheduler.ts';

const captured = new WeakSet<ScheduledProcess>();

export const captureOutput = (owner: ScheduledProcess): void => void captured.add(owner);

function capturing(): ScheduledProcess | undefined {
  const owner = running();
  return owner && captured.has(owner) ? owner : undefined;
}

/** Returns the number of bytes written. */
function print(owner: ScheduledProcess, data: string | Uint8Array): number {
  const bytes = Buffer.from(data);
  owner.print(bytes.toString());
  return bytes.length;
}

function callBack(values: unknown[], ...results: unknown[]): void {
  const callback = values.at(-1);
  if (typeof callback === 'function') process.nextTick(callback, null, ...results);
}

export function installOutput(): void {
  replace(fs, (_, fd) => (fd === 1 || fd === 2 ? capturing() : undefined), {
    writeSync: (owner, _, data: string) => print(owner, data),
    write: (owner, _, data: string, ...rest: unknown[]) => callBack(rest, print(owner, data), data),
  });
  // On the prototype, because pino changes its destination if the stream has its own `write`.
  for (const stream of [process.stdout, process.stderr])
    replace(Object.getPrototypeOf(stream) as object, (self) => (self === stream ? capturing() : undefined), {
      write: (owner, data: string, ...rest: unknown[]) => (print(owner, data), callBack(rest), true),
    });
}
