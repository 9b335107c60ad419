/**
 * Is preloaded into a server. It records the most CPU time that the main thread has used between
 * two timers, in milliseconds. Unlike a delay, that does not depend on the load of the machine.
 * Each new maximum is a line of a file in `LONGEST_TURN_DIRECTORY`, named after the process id.
 * Deleting the file starts a new measurement. Needs Linux.
 */
import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';

const file = join(process.env['LONGEST_TURN_DIRECTORY'] ?? '', String(process.pid));
const cpuMs = () => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8')) / 1e6;
let [beforeMs, longestMs] = [0, 0];

function sample() {
  const turnMs = cpuMs() - beforeMs;
  beforeMs += turnMs;
  if (turnMs <= longestMs && existsSync(file)) return;
  longestMs = turnMs;
  appendFileSync(file, `${longestMs}\n`);
}

// A server listens before it loads its data. The turns before that only load the program.
subscribe('tracing:net.server.listen:asyncEnd', () => {
  if (!isMainThread || beforeMs > 0) return;
  beforeMs = cpuMs();
  setInterval(sample, 5).unref();
});
