import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { zkl } from '../run-zkl.ts';

const PAUSE_MS = 1_500;
/** A wait for a lock counts after 10 s, which no option shortens. */
const IDLE_MS = 12_000;

/**
 * Runs `zkl status --check` again and again during `work`, and expects that it finds no problem.
 * How full and how busy this machine is must not matter.
 */
export async function expectQuietDuring(endpoints: readonly string[], work: () => Promise<unknown>): Promise<void> {
  const words = ['status', '--check', '--json', '--ignore', 'ZklDiskFillsUp,ZklOverloaded'];
  let isDone = false;
  async function watch(): Promise<void> {
    for (let isLast = false; !isLast; await delay(PAUSE_MS)) {
      isLast = isDone;
      const { code, stdout, json } = await zkl([...words, '--endpoints', endpoints.join(), '--timeout', '60000']);
      const problems = json().find((line) => 'problems' in line)?.['problems'];
      expect.soft(problems, stdout).toEqual([]);
      if (isLast) expect(code, stdout).toBe(0);
    }
  }
  const working = work().finally(() => (isDone = true));
  await Promise.all([working, watch()]);
}

/** Leaves the applications alone for long enough that their waits could count as a deadlock. */
export function idle(): Promise<void> {
  return delay(IDLE_MS);
}
