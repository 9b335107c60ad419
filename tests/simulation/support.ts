import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isZklError } from '@zkl/client-sdk';
import type { Scenario, SimulatedProcess, Simulation } from '@zkl/testing/simulation';

export type Scenarios = Readonly<Record<string, Scenario>>;

export const NAMES = ['a', 'b', 'c'];

/** Longer than a session timeout and a reconnect. */
const RECOVERY_MS = 15_000;

export function startAll(sim: Simulation, main: (p: SimulatedProcess) => unknown): void {
  for (const name of NAMES) sim.process(name, main);
}

/** Injects faults, and waits for the recovery. Then `progress` must still increase. */
export async function survive(sim: Simulation, progress: () => number, withinMs = 10_000): Promise<void> {
  await sim.faults(30_000);
  await sim.sleep(RECOVERY_MS);
  const [before, endMs] = [progress(), sim.nowMs + withinMs];
  while (progress() === before && sim.nowMs < endMs) await sim.sleep(500);
  assert.ok(progress() > before, 'no progress after the faults');
}

/** Rethrows every error that the simulated faults do not explain. */
export function expectFault(error: unknown): void {
  const { name, code, message } = error as { name?: string; code?: string; message?: string };
  if (isZklError(error, 'BAD_ARGUMENTS')) throw error;
  if (!isZklError(error) && name !== 'TimeoutError' && code !== 'ECONNRESET' && message !== STALE) throw error;
}

/** Repeats some work until the process is asked to shut down. */
export async function repeat(p: SimulatedProcess, work: () => Promise<unknown>, pauseMs = 1_000): Promise<void> {
  while (!p.signal.aborted)
    await work()
      .catch(expectFault)
      .then(() => sleep(pauseMs));
}

const STALE = 'stale token';

/** A counter that follows "Protect a resource" of docs/locks.md, and detects a lost update. */
export class FencedCounter {
  value = 0;
  #token = 0n;

  read(token: bigint): number {
    if (token < this.#token) throw new Error(STALE);
    this.#token = token;
    return this.value;
  }

  write(value: number, token: bigint): void {
    assert.equal(value, this.read(token) + 1, 'an update was lost');
    this.value = value;
  }
}

export async function increment(p: SimulatedProcess, counter: FencedCounter, token: bigint): Promise<void> {
  const value = await p.remote(counter).read(token);
  await sleep(1_000);
  await p.remote(counter).write(value + 1, token);
}
