import { readFileSync } from 'node:fs';

/** The time that the main thread of a process has waited for a CPU. Only Linux reports it. */
function waitedMs(pid: number): number | undefined {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6;
  } catch {
    return undefined;
  }
}

/** A clock in milliseconds that leaves out the time in which a process waits for a CPU. */
export function processClock(pid: number): () => number {
  let lostMs = 0;
  return () => {
    lostMs = waitedMs(pid) ?? lostMs;
    return performance.now() - lostMs;
  };
}
