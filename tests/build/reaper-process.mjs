/**
 * The process that `startReaper` starts. It reads process ids and directories until its parent has
 * exited, then kills the processes that are still running and removes the directories.
 */
import { rm } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

// A CI runner may signal a whole process tree. This process exits by itself after its parent.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);

const running = new Set();
const directories = [];
for await (const line of createInterface({ input: process.stdin })) {
  const { started, exited, directory } = JSON.parse(line);
  if (started !== undefined) running.add(started);
  if (exited !== undefined) running.delete(exited);
  if (directory !== undefined) directories.push(directory);
}

// A detached child leads a process group, which includes its own children.
for (const pid of running) if (!kill(-pid, 'SIGKILL')) kill(pid, 'SIGKILL');
// A dying process may still create a file. The wait is bounded, because it may remain a zombie.
for (let polls = 0; polls < 100 && [...running].some((pid) => kill(pid, 0)); polls++) await delay(20);
await Promise.all(directories.map((directory) => rm(directory, { recursive: true, force: true, maxRetries: 5 })));

/** Returns false if there is no such process or process group. */
function kill(pid, signal) {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
