/** What the services of the corpus have in common. */
import { setTimeout as sleep } from 'node:timers/promises';
import { leaderTerms } from '@zkl/client-sdk';
import type { SimulatedProcess, Simulation } from '@zkl/testing/simulation';
import { expectFault, repeat } from '../support.ts';

/** Starts two instances. Each also reports its health, so its other calls are a minority. */
export function startService(sim: Simulation, main: (p: SimulatedProcess) => Promise<unknown>): void {
  for (const name of ['a', 'b'])
    sim.process(name, (p) => {
      const monitor = p.remote({ reportHealth: () => undefined });
      return Promise.all([repeat(p, () => monitor.reportHealth()), main(p)]);
    });
}

/** Repeats a step every second while the process leads. */
export async function whileLeading(p: SimulatedProcess, step: (token: bigint) => Promise<void>): Promise<void> {
  for await (const { token, signal } of leaderTerms(p.client(), '/leader'))
    while (!signal.aborted) {
      await step(token).catch(expectFault);
      await sleep(1_000);
    }
}

/** Repeats an idempotent call until it succeeds. */
export async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (; ; await sleep(500)) {
    try {
      return await call();
    } catch (error) {
      expectFault(error);
    }
  }
}

/** A minute of faults, and time to recover from the last one. */
export async function injectAndRecover(sim: Simulation): Promise<void> {
  await sim.faults(60_000);
  await sim.sleep(20_000);
}
