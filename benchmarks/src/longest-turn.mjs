/**
 * Is preloaded into a server. It keeps, in the file `LONGEST_TURN_FILE`, the most CPU time that the
 * main thread has used between two timers, in milliseconds. Unlike a delay, that does not depend on
 * the load of the machine. Deleting the file starts a new measurement. Needs Linux.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const file = process.env['LONGEST_TURN_FILE'] ?? '';
const cpuMs = () => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'utf8')) / 1e6;
let [beforeMs, longestMs] = [cpuMs(), 0];

function sample() {
  const turnMs = cpuMs() - beforeMs;
  beforeMs += turnMs;
  if (turnMs <= longestMs && existsSync(file)) return;
  longestMs = turnMs;
  writeFileSync(file, String(longestMs));
}

if (isMainThread) setInterval(sample, 5).unref();
