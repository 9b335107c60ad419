/**
 * Preloaded into a server process with `NODE_OPTIONS=--import`. It patches the file system, the
 * clocks and sockets, and injects the faults that a JSON file specifies. The server program itself
 * is unmodified.
 */
import fs from 'node:fs';
import { Socket } from 'node:net';
import { FaultyClock } from './faulty-clock.ts';
import { FaultyDisk } from './faulty-disk.ts';
import { appliedVersionFileOf, faultSpecFileOf, type FaultSpec } from './fault-spec.ts';

/** The interval at which the file with the faults is polled. */
const POLL_MS = 20;

const at = process.argv.indexOf('--data-folder');
const dataFolder = at < 0 ? undefined : process.argv[at + 1];

if (dataFolder !== undefined) {
  const { readFileSync, writeFileSync } = fs;
  const { setInterval } = globalThis;
  const disk = new FaultyDisk(dataFolder);
  const clock = new FaultyClock();
  let version = -1;
  let blockedPort: number | undefined;
  const look = (): void => {
    const spec = read();
    if (spec === undefined || spec.version === version) return;
    version = spec.version;
    blockedPort = spec.blockedPort;
    disk.spec = spec.disk ?? {};
    clock.set(spec.clock ?? {});
    writeFileSync(appliedVersionFileOf(dataFolder), String(version));
  };
  const read = (): FaultSpec | undefined => {
    try {
      return JSON.parse(readFileSync(faultSpecFileOf(dataFolder), 'utf8')) as FaultSpec;
    } catch {
      // The file with the faults to inject does not exist yet, or is only partly written.
      return undefined;
    }
  };
  blockConnections(() => blockedPort);
  disk.install();
  clock.install();
  look();
  setInterval(look, POLL_MS).unref();
}

function blockConnections(blockedPort: () => number | undefined): void {
  const connect = Reflect.get(Socket.prototype, 'connect') as (...args: unknown[]) => Socket;
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const [target] = args.flat() as ({ readonly port?: number } | undefined)[];
    if (target?.port === undefined || target.port !== blockedPort()) return connect.apply(this, args);
    const error = Object.assign(new Error('connect EHOSTUNREACH'), { code: 'EHOSTUNREACH' });
    setImmediate(() => this.destroy(error));
    return Object.assign(this, { connecting: true });
  };
}
