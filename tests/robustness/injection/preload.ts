/**
 * Preloaded into a server process with `NODE_OPTIONS=--import`. It patches the file system and the
 * clocks, and injects the faults that a JSON file specifies. The server program itself is
 * unmodified.
 */
import fs from 'node:fs';
import { FaultyClock } from './faulty-clock.js';
import { FaultyDisk } from './faulty-disk.js';
import { appliedVersionFileOf, faultSpecFileOf, type FaultSpec } from './fault-spec.js';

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
  const look = (): void => {
    const spec = read();
    if (spec === undefined || spec.version === version) return;
    version = spec.version;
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
  disk.install();
  clock.install();
  look();
  setInterval(look, POLL_MS).unref();
}
